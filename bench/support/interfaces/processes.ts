// Times whole processes: the CLI, imports and the start of the local stack.
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { engineTitles } from '../outboxes.js'
import type { SuiteContext } from '../suite.js'
import { resolveCli, resolveEntryPoint, THIS_BUILD, type Comparisons, type Sample } from './comparisons.js'
import type { Stack } from './stack.js'

const MS_PER_CLOCK_TICK = 10
const BACKLOG_SIZES = [1000, 20_000]
const EVENTS_PER_INSERT = 1000

const toScript = (code: string): string[] => ['--input-type=module', '--eval', code]

/** The baseline sends one comparable query using the SDK. The events are queued, with 1,000 ordering keys. */
export async function compareCommands(stack: Stack, comparisons: Comparisons, { size }: SuiteContext): Promise<void> {
  const { endpoint, resourceArn, secretArn, database } = stack.description
  const commands = {
    status: 'SELECT destination, count(*), min(due_at) FROM outbox.queue GROUP BY destination',
    list: 'SELECT id, event_type, created_at FROM outbox.events ORDER BY id DESC LIMIT 50',
  }

  for (const eventCount of BACKLOG_SIZES.map(size)) {
    let filling: Promise<void> | undefined
    for (const [command, sql] of Object.entries(commands)) {
      const measure = `${engineTitles[stack.engine]}, outbox ${command} with ${eventCount} events`
      if (!comparisons.isSelected(measure)) {
        continue
      }

      await (filling ??= replaceBacklog(stack, eventCount))
      const request = JSON.stringify({ resourceArn, secretArn, database, sql })
      const query = `import { RDSData } from '@aws-sdk/client-rds-data'
        await new RDSData({ endpoint: '${endpoint}' }).executeStatement(${request})`
      await comparisons.run({
        measure,
        samplesPerRound: 1,
        warmUpSamples: 0,
        ours: (build) => createSample([resolveCli(build), command], stack),
        plain: { name: 'one query', sample: createSample(toScript(query), stack) },
      })
    }
  }
}

async function replaceBacklog({ engine, query }: Stack, eventCount: number): Promise<void> {
  const tables = ['outbox.events', 'outbox.queue', 'outbox.receipts']
  for (const table of tables) {
    await query(`TRUNCATE TABLE ${table}`)
  }

  for (let stored = 0; stored < eventCount; stored += EVENTS_PER_INSERT) {
    const length = Math.min(EVENTS_PER_INSERT, eventCount - stored)
    const rows = Array.from({ length }, (_, key) => `('OrderPlaced', 'fifo', 'key-${key}', '{}')`)
    await query(`INSERT INTO outbox.events (event_type, destination, ordering_key, payload) VALUES ${rows.join(', ')}`)
  }
  await query(`ANALYZE ${engine === 'mysql' ? 'TABLE ' : ''}${tables.join(', ')}`)
}

export async function compareStartUps(comparisons: Comparisons): Promise<void> {
  const importing = (...specifiers: string[]): string[] =>
    toScript(specifiers.map((specifier) => `import '${specifier}'`).join('\n'))
  const barePostgres = `import { startPostgres } from './dist/esm/src/local/postgres/server.js'
    await (await startPostgres()).stop()`

  const startUps = [
    {
      measure: 'importing /pg and pg',
      ours: (build: string) => importing('pg', resolveEntryPoint(build, 'pg')),
      name: 'pg',
      args: importing('pg'),
    },
    {
      measure: 'importing /data-api',
      ours: (build: string) => importing(resolveEntryPoint(build, 'data-api')),
      name: 'the SDK client',
      args: importing('@aws-sdk/client-rds-data'),
    },
    {
      measure: 'importing /run',
      ours: (build: string) => importing(resolveEntryPoint(build, 'run')),
      name: 'two SDK clients',
      args: importing('@aws-sdk/client-rds-data', '@aws-sdk/client-sqs'),
    },
    {
      measure: 'outbox --help',
      ours: (build: string) => [resolveCli(build), '--help'],
      name: 'Commander',
      args: importing('commander'),
    },
    {
      measure: 'startLocalStack',
      ours: (build: string) =>
        toScript(`import { startLocalStack } from '${resolveEntryPoint(build, 'local')}'
          await (await startLocalStack({ port: 0 })).stop()`),
      name: 'bare PostgreSQL',
      args: toScript(barePostgres),
    },
  ]

  for (const { measure, ours, name, args } of startUps) {
    await comparisons.run({
      measure,
      samplesPerRound: 2,
      warmUpSamples: 0,
      ours: (build) => createSample(ours(build)),
      plain: { name, sample: createSample(args) },
    })
  }
}

/** Adds up the CPU time of a Node.js process, its descendants and the database's sessions. */
function createSample(args: readonly string[], stack?: Stack): Sample {
  const options = { cwd: THIS_BUILD, env: { ...process.env, ...stack?.environment } }

  return async () => {
    const readDatabaseMs = stack?.watchSessions()
    const startMs = readChildrenMs()
    await promisify(execFile)(process.execPath, args, options).catch((error: unknown) => {
      // `status` prints its report but fails if nothing is delivering the backlog.
      if (args[1] !== 'status' || (error as { readonly stdout?: string }).stdout === '') {
        throw error
      }
    })
    return readChildrenMs() - startMs + (readDatabaseMs?.() ?? 0)
  }
}

/** Returns the CPU time of this process's finished descendants, which is `cutime` and `cstime` in proc(5). */
function readChildrenMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ')
  return (Number(fields[13]) + Number(fields[14])) * MS_PER_CLOCK_TICK
}
