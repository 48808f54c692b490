// Generates the API reference from the TSDoc of the package's exports. With --check, it only reports stale pages.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { entryPoints } from '../build.mjs'
import { renderPage, type Page } from './page.js'

const COMMAND = 'npx tsx scripts/api-reference/run.ts'
const DEPRECATED_ENTRIES = ['writer', 'inbox']

const pages: Readonly<Record<string, Page>> = {
  'docs/reference/api-cdk.md': {
    title: 'CDK API reference',
    introduction:
      'Import these constructs from `aurora-outbox-relay/cdk`. For the main props, see [`OutboxRelayProps`](#outboxrelayprops), ' +
      '[`DataApiUserProps`](#dataapiuserprops) and [`ConsumerQueueProps`](#consumerqueueprops). ' +
      'For multi-stack apps, context lookups and IAM, see [the CDK constructs](construct.md).',
    entries: ['cdk'],
    first: ['OutboxRelay', 'OutboxDestination', 'DataApiUser', 'ConsumerQueue'],
  },
  'docs/reference/api-library.md': {
    title: 'Library API reference',
    introduction:
      'Import these functions from the entry point for your database library, such as `aurora-outbox-relay/data-api`. ' +
      'For transactions, timeouts and error handling, see [the writer reference](writing.md) and [the inbox reference](consuming.md).',
    entries: ['data-api', 'pg', 'mysql2', 'drizzle', 'kysely', 'prisma', 'sql', 'doorbell', 'run'],
    first: [
      'createDataApiDatabase',
      'createOutbox',
      'defineEvent',
      'createInbox',
      'sqsHandler',
      'sqsRecordHandler',
      'eventHandler',
    ],
  },
  'docs/reference/api-testing.md': {
    title: 'Testing API reference',
    introduction:
      'Use `aurora-outbox-relay/testing` for unit tests and `aurora-outbox-relay/local` for integration tests against ' +
      '[the local stack](local.md). For complete examples, see [Test your service](../guide/test-your-service.md).',
    entries: ['testing', 'local'],
    first: ['recordTransaction', 'receivedEvent', 'sqsEvent', 'startLocalStack'],
  },
}

const covered = [...DEPRECATED_ENTRIES, ...Object.values(pages).flatMap(({ entries }) => entries)]
const missing = Object.keys(entryPoints).find((entry) => !covered.includes(entry))
if (missing !== undefined) throw new Error(`/${missing} isn't documented. Add it to a page in scripts/api-reference/run.ts.`)

for (const [file, page] of Object.entries(pages)) {
  const text = `${renderPage(page)}\n<!-- Generated from TSDoc by \`${COMMAND}\`. Do not edit. -->\n`
  if (!process.argv.includes('--check')) {
    writeFileSync(file, text)
  } else if (!existsSync(file) || readFileSync(file, 'utf8') !== text) {
    console.error(`${file} is stale. Run ${COMMAND}`)
    process.exitCode = 1
  }
}
