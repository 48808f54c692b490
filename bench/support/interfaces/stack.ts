// Runs the local stack in another process so that the emulators' CPU time isn't counted. Requires Linux.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { createConnection } from 'mysql2/promise'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { buildStackEnvironment } from '../../../src/local/setup/environment.js'
import type { LocalStackDescription } from '../../../src/local/stack.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { connectPostgres } from '../outboxes.js'
import { resolveCli, THIS_BUILD } from './comparisons.js'

/** MySQL names its background threads. */
const BACKGROUND_THREAD = /^(ib_|evt_|sig_|gtid|xpl)/

export interface Stack {
  readonly engine: EngineName
  readonly description: LocalStackDescription
  /** The variables that point a client at this stack. */
  readonly environment: Readonly<Record<string, string>>
  readonly query: (sql: string) => Promise<readonly Record<string, string>[]>
  /** Returns a function that reports how many CPU milliseconds the database's sessions have used since this call. */
  watchSessions(): () => number
}

export async function startStack(engine: EngineName, tools: RunTools): Promise<Stack> {
  const description = await spawnStack(engine, tools)
  const { databaseUrl } = description
  const client = await (engine === 'mysql' ? createConnection(databaseUrl) : connectPostgres(databaseUrl))
  tools.atEnd(() => client.end())

  const query: Stack['query'] = async (sql) => {
    const result = await (client as { query(sql: string): Promise<{ rows?: never; 0: never }> }).query(sql)
    return result.rows ?? result[0]
  }
  const pidFileSql = engine === 'mysql' ? '@@pid_file' : "concat(current_setting('data_directory'), '/postmaster.pid')"
  const [{ file = '' } = {}] = await query(`SELECT ${pidFileSql} AS file`)
  const serverPid = parseInt(readFileSync(file, 'utf8'), 10)

  const watchSessions = (): (() => number) => {
    const before = readSessionTimes(engine, serverPid)
    return () =>
      [...readSessionTimes(engine, serverPid)].reduce(
        (sum, [session, ms]) => sum + Math.max(0, ms - (before.get(session) ?? 0)),
        0,
      )
  }
  return { engine, description, environment: buildStackEnvironment(description), query, watchSessions }
}

async function spawnStack(engine: EngineName, tools: RunTools): Promise<LocalStackDescription> {
  const args = ['local', '--port', '0', '--json', '--relays', '0', '--engine', engine]
  const child = spawn(process.execPath, [resolveCli(THIS_BUILD), ...args], { stdio: ['ignore', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  tools.atEnd(() => {
    child.kill()
    return exited
  })

  for await (const line of createInterface({ input: child.stdout })) {
    if (line.includes('"databaseUrl"')) {
      // Keep reading so that the stack never blocks on its log.
      setImmediate(() => child.stdout.resume())
      return JSON.parse(line) as LocalStackDescription
    }
  }
  throw new Error(`the local stack for ${engine} didn't start`)
}

/** Returns the CPU milliseconds of each session, which is a process on PostgreSQL and a thread on MySQL. */
function readSessionTimes(engine: EngineName, serverPid: number): Map<string, number> {
  const threads = `/proc/${serverPid}/task`
  const sessions =
    engine === 'mysql'
      ? readdirSync(threads)
          .map((id) => `${threads}/${id}`)
          .filter((thread) => !BACKGROUND_THREAD.test(readIfRunning(`${thread}/comm`)))
      : readIfRunning(`${threads}/${serverPid}/children`)
          .split(' ')
          .map((pid) => `/proc/${pid}`)
          .filter((child) => readIfRunning(`${child}/cmdline`).includes('127.0.0.1'))

  return new Map(
    sessions.map((session) => [session, Number(readIfRunning(`${session}/schedstat`).split(' ')[0]) / 1e6]),
  )
}

/** A session can end after we've listed it. */
function readIfRunning(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
