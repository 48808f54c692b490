import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { build } from '../../scripts/build.mjs'
import { startLocalStack } from '../../src/local/stack.js'
import { outboxClients } from '../support/local-stack/outbox-clients.js'
import { createTmpdir } from '../support/commands/leftovers.js'

const unusedPackages = [
  'pg',
  'mysql2',
  'aws-ssl-profiles',
  '@aws-sdk/rds-signer',
  '@platformatic/kafka',
  'aws-msk-iam-sasl-signer-js',
  'amqplib',
  '@aws-sdk/client-sns',
  '@aws-sdk/client-eventbridge',
  '@aws-sdk/client-eventbridgev2',
  '@opentelemetry/api',
  '@opentelemetry/sdk-trace',
  '@opentelemetry/otlp-exporter-base',
]

/** Returns the Node.js option that appends the URL of every loaded module to a file. */
function recordModules(file: string): string {
  const hooks = `import { appendFileSync } from 'node:fs'
    export function load(url, context, next) {
      appendFileSync(${JSON.stringify(file)}, url + '\\n')
      return next(url, context)
    }`
  writeFileSync(`${file}.mjs`, hooks)
  const register = `import { register } from 'node:module'; register(${JSON.stringify(`${file}.mjs`)}, 'file:///')`
  return `--import=data:text/javascript,${encodeURIComponent(register)}`
}

it('functions that use only the Data API and SQS load no drivers, other clients or OpenTelemetry', async () => {
  const tempDir = await createTmpdir()
  onTestFinished(() => tempDir.remove())
  const logFile = path.join(tempDir.directory, 'modules')

  const config = { destinations: { queue: { type: 'sqs', create: {} } } } as const
  const stack = await startLocalStack({
    port: 0,
    relays: 0,
    config,
    environment: { NODE_OPTIONS: recordModules(logFile) },
  })
  onTestFinished(() => stack.stop())

  // The first migration connects directly, which saves the emulator's time. Later ones use the Data API.
  expect((await stack.state()).calls['rds-data.BeginTransaction']).toBeUndefined()
  writeFileSync(logFile, '')

  await outboxClients(stack.description).insert('OrderCreated', '{}')
  for (const handler of ['migrate', 'relay', 'monitor', 'cleanup'] as const) {
    expect((await stack.invoke(handler)).error).toBeNull()
  }
  expect((await stack.state()).calls['sqs.SendMessageBatch']).toBeGreaterThan(0)
  expect((await stack.state()).calls['rds-data.BeginTransaction']).toBeGreaterThan(0)

  const { packages } = await build()
  const files = readFileSync(logFile, 'utf8')
    .match(/^file:.+/gm)!
    .map((url) => path.relative('.', fileURLToPath(url)))
  const loadedPackages = files.flatMap((file) => packages[file] ?? [])

  expect(files).toContain('dist/lambdas/migrate/index.mjs')
  expect(loadedPackages).toEqual(expect.arrayContaining(['@aws-sdk/client-rds-data', '@aws-sdk/client-sqs']))
  expect(unusedPackages.filter((name) => loadedPackages.includes(name))).toEqual([])
  expect(unusedPackages.filter((name) => !Object.values(packages).flat().includes(name))).toEqual([])
})

it("importing the /run entry point doesn't load Node.js's fetch client", async () => {
  const script = "await import('aurora-outbox-relay/run'); console.log(process.moduleLoadList.join('\\n'))"

  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script])

  expect(stdout).toContain('NativeModule stream')
  expect(stdout).not.toContain('undici')
})

const CLI = 'dist/esm/bin/outbox.js'
const START_STACK = `import { startLocalStack } from 'aurora-outbox-relay/local'
  await (await startLocalStack({ port: 0, relays: 0 })).stop()`

it.each([
  { name: 'outbox --help', args: [CLI, '--help'], loadedPackage: 'commander' },
  { name: 'starting the local stack', args: ['--input-type=module', '--eval', START_STACK], loadedPackage: 'pg' },
])("$name doesn't load the AWS SDK", async ({ args, loadedPackage }) => {
  const tempDir = await createTmpdir()
  onTestFinished(() => tempDir.remove())
  const logFile = path.join(tempDir.directory, 'modules')

  await promisify(execFile)(process.execPath, [recordModules(logFile), ...args])

  const urls = readFileSync(logFile, 'utf8').split('\n')
  expect(urls).toContainEqual(expect.stringContaining(`/node_modules/${loadedPackage}/`))
  expect(urls.filter((url) => url.includes('/@aws-sdk/'))).toEqual([])
})
