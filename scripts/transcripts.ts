// Runs the commands that the manual shows, and writes their output below them:
// `npx tsx scripts/transcripts.ts [page...]`
//   --check   changes nothing, and fails if an output differs in more than its numbers, times and ids
//
// Each page gets its own copy of a database in which a relay has worked on `shopSql`. Its code blocks then run from top
// to bottom:
//   ```console              each line that begins with "$ outbox" is a command
//   ```json save=NAME       becomes a file in the working directory
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import pg from 'pg'
import { runCli } from '../src/cli/main.js'
import { startLocalStack } from '../src/local/stack.js'
import { fakeTerminal } from '../test/support/commands/fake-terminal.js'
import { listDocuments, getLineNumber, read } from './lint/repository.js'

/** The terminal's width in columns. No table is close to it, so a longer duration can't change a layout. */
const WIDTH = 120

const shop = {
  destinations: { bus: { type: 'eventbridge', create: {} }, billing: { type: 'sqs', create: {} } },
  routes: [
    { eventType: 'Invoice*', to: 'billing' },
    { eventType: '*', to: 'bus' },
  ],
  // The events must not become late while the pages run.
  alarms: { backlogAgeSeconds: 3600 },
} as const

const shopSql = `
  INSERT INTO outbox.events (id, event_type, aggregate_type, aggregate_id, ordering_key, payload)
  VALUES
    ('0197f3a2-5b1c-7d3e-8f00-000000000001', 'OrderCreated',     'order', 'order-41', 'customer-3', '{"orderId": 41}'),
    ('0197f3a2-5b1c-7d3e-8f00-000000000002', 'InvoiceRequested', 'order', 'order-41', 'customer-3', '{"orderId": 41}'),
    ('0197f3a2-5b1c-7d3e-8f00-000000000003', 'OrderCreated',     'order', 'order-42', 'customer-7', '{"orderId": 42}'),
    ('0197f3a2-5b1c-7d3e-8f00-000000000004', 'InvoiceRequested', 'order', 'order-42', 'customer-7', '{"orderId": 42}'),
    ('0197f3a2-5b1c-7d3e-8f00-000000000005', 'InvoiceRequested', 'order', 'order-43', 'customer-7', '{"orderId": 43}')`

/** The queue rejects the invoice of order 42, which then blocks the next invoice of its customer. */
const rejection = {
  service: 'sqs',
  destination: 'billing',
  match: 'order-42',
  rate: 1,
  fault: {
    kind: 'entry-error',
    code: 'InvalidMessageContents',
    senderFault: true,
    message: 'Invalid characters found',
  },
} as const

/** Removes values that vary between runs: IDs, durations, numbers, plurals and the resulting padding. */
const normalizeTranscript = (transcript: string): string =>
  transcript
    // Undo the wrapping, which depends on the length of these values.
    .replaceAll(/\n +/g, ' ')
    .replaceAll(/\b[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\b/g, '<id>')
    .replaceAll(/(less than a|[\d.]+) (ms|second|minute)s?( ahead of| behind)?/g, '<duration>')
    .replaceAll(/\d[\d.,]*/g, '0')
    .replaceAll(/s\b/g, '')
    .replaceAll(/ +/g, ' ')

async function recordTranscript(block: string, environment: Readonly<Record<string, string>>): Promise<string> {
  const parts: string[] = []
  for (const [line, command = ''] of block.matchAll(/^\$ outbox (.*)$/gm)) {
    const words = [...command.matchAll(/"([^"]*)"|'([^']*)'|\S+/g)].map(
      ([word, double, single]) => double ?? single ?? word,
    )

    let output = ''
    const print = (text: string): void => void (output += text)
    const screen = { out: print, err: print, stdoutIsTerminal: true, outWidth: WIDTH, errWidth: WIDTH }
    await runCli(words, { ...fakeTerminal({ environment }), ...screen })
    parts.push(`${line}\n${output.replaceAll(/127\.0\.0\.1:\d+/g, 'db.example.com:5432')}`)
  }
  return parts.join('\n')
}

/** Returns the page with the current output in each block, and the lines of the blocks that were stale. */
async function runPage(
  page: string,
  url: string,
): Promise<{ readonly text: string; readonly staleLines: readonly number[] }> {
  let text = ''
  let position = 0
  const staleLines: number[] = []

  const blocks = page.matchAll(/^```(console|json save=(\S+))\n([^]*?)^```$/gm)
  for (const { 0: block, 1: kind, 2: name, 3: body = '', index } of blocks) {
    if (name !== undefined) {
      await writeFile(name, body)
    }
    if (kind !== 'console') {
      continue
    }

    const current = await recordTranscript(body, { OUTBOX_DATABASE_URL: url })
    if (normalizeTranscript(current) === normalizeTranscript(body)) {
      continue
    }

    staleLines.push(getLineNumber(page, index))
    text += `${page.slice(position, index)}\`\`\`${kind}\n${current}\`\`\``
    position = index + block.length
  }
  return { text: text + page.slice(position), staleLines }
}

async function execute(url: string, ...statements: readonly string[]): Promise<void> {
  const client = new pg.Client(url)
  await client.connect()
  try {
    for (const statement of statements) {
      await client.query(statement)
    }
  } finally {
    await client.end()
  }
}

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: { check: { type: 'boolean' } } })
const selectedPages =
  positionals.length > 0 ? positionals : listDocuments().filter((file) => /^```console$/m.test(read(file)))

const root = process.cwd()
const scratch = await mkdtemp(path.join(tmpdir(), 'outbox-transcripts-'))
const stack = await startLocalStack({ port: 0, relays: 0, config: shop })
try {
  const { databaseUrl, database: template } = stack.description
  const buildDatabaseUrl = (database: string): string => new URL(database, databaseUrl).href

  await execute(databaseUrl, shopSql)
  stack.faults.set({ seed: 1, rules: [rejection] })
  await Promise.all([stack.invoke('relay'), stack.invoke('cleanup')])

  // PostgreSQL can only copy a database that has no connections.
  await execute(
    buildDatabaseUrl('postgres'),
    `ALTER DATABASE ${template} ALLOW_CONNECTIONS false`,
    `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '${template}'`,
  )

  process.chdir(scratch)
  for (const file of selectedPages) {
    await execute(
      buildDatabaseUrl('postgres'),
      'DROP DATABASE IF EXISTS shop WITH (FORCE)',
      `CREATE DATABASE shop TEMPLATE ${template}`,
    )
    // Migrate to create roles for the copy because role names include the database name.
    await recordTranscript('$ outbox migrate', { OUTBOX_DATABASE_URL: buildDatabaseUrl('shop') })

    const { text, staleLines } = await runPage(read(path.resolve(root, file)), buildDatabaseUrl('shop'))
    if (options.check === true && staleLines.length > 0) {
      console.error(
        `${file}:${staleLines.join(',')}: the output is stale. Run "npx tsx scripts/transcripts.ts ${file}".`,
      )
      process.exitCode = 1
    } else {
      if (staleLines.length > 0) {
        await writeFile(path.resolve(root, file), text)
      }
      console.log(`${file} ${staleLines.length > 0 ? 'written' : 'is up to date'}`)
    }
  }
} finally {
  process.chdir(root)
  await Promise.all([stack.stop(), rm(scratch, { recursive: true })])
}
