import assert from 'node:assert'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { getFailureMessage } from '../../../scripts/support/failure.js'
import { waitFor } from '../../../scripts/support/poll.js'
import { pickFreePort } from '../../../scripts/support/ports.js'
import type { Connector } from '../../../src/destinations/debezium/connector.js'
import { startWatchdog } from '../../../src/local/server/watchdog.js'
import { QUICK_JVM } from './kafka.js'

/** Pass these to `startMysql` for a server that Debezium can read, and whose writers can hand events over. */
export const MYSQL_FOR_DEBEZIUM = [
  '--log-bin=binlog',
  '--sync-binlog=0',
  '--log-bin-trust-function-creators=1',
  '--performance-schema=ON',
]

type Offset = Readonly<Record<string, unknown>>

/** Runs Debezium's connectors for PostgreSQL and MySQL. It does not depend on Vitest. */
export interface TestKafkaConnect {
  /**
   * Creates a connector for the database at this URL, with the URL's user, and waits until it has stored a position.
   */
  add(connector: Connector, databaseUrl: string): Promise<void>
  /** Stops a connector and waits for its task to finish. */
  stopConnector(name: string): Promise<void>
  /** Waits until the connector's stored position meets a condition. Throws with the trace if the connector fails. */
  waitForOffset(name: string, isReached?: (offset: Offset) => boolean): Promise<void>
  /** Calls the REST API below `/connectors`, for example `request('PUT', '/orders/resume')`. */
  request<Reply>(method: string, path: string, body?: unknown): Promise<Reply>
  stop(): Promise<void>
}

/**
 * Installs Kafka Connect with Debezium if necessary and starts one worker on loopback. It exits with this process.
 */
export async function startKafkaConnect(
  bootstrapServers: string,
  jvmFlags: readonly string[] = QUICK_JVM,
): Promise<TestKafkaConnect> {
  const fetchTool = fileURLToPath(new URL('../../../scripts/fetch-tool.sh', import.meta.url))
  const jars = (await promisify(execFile)(fetchTool, ['debezium', join(tmpdir(), 'outbox-tools')])).stdout.trim()
  const directory = await mkdtemp(join(tmpdir(), 'outbox-connect-'))
  const watchdog = startWatchdog(
    { dataDirectory: directory, temporary: directory },
    { pidFile: 'pid', signals: ['SIGKILL', 'SIGKILL'] },
  )

  const address = `http://127.0.0.1:${await pickFreePort()}`
  const file = join(directory, 'worker.properties')
  await writeFile(file, buildWorkerProperties(bootstrapServers, address, directory))

  const flags = [...jvmFlags, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', '-cp', join(jars, '*')]
  const worker = spawn('java', [...flags, 'org.apache.kafka.connect.cli.ConnectStandalone', file], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let log = ''
  worker.stderr.on('data', (chunk: Buffer) => (log = log.slice(-6000) + chunk.toString()))
  await writeFile(join(directory, 'pid'), `${worker.pid}\n`)

  async function waitUntil(description: string, isMet: () => Promise<boolean>): Promise<void> {
    await waitFor(`Kafka Connect must ${description}`, { seconds: 240, intervalMs: 300 }, () => {
      assert(worker.exitCode === null, 'Kafka Connect exited')
      return isMet()
    }).catch((error: unknown) => assert.fail(`${getFailureMessage(error)}\n${log}`))
  }

  async function request<Reply>(method: string, path: string, body?: unknown): Promise<Reply> {
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${address}/connectors${path}`, { method, headers, body: JSON.stringify(body) })
    const text = await response.text()
    if (!response.ok) {
      throw new Error(`${method} /connectors${path}: ${text}`)
    }
    return JSON.parse(text || 'null') as Reply
  }

  const listTasks = async (name: string): Promise<readonly { readonly trace?: string }[]> =>
    (await request<{ tasks: { trace?: string }[] }>('GET', `/${name}/status`)).tasks

  const waitForOffset: TestKafkaConnect['waitForOffset'] = (name, isReached = () => true) =>
    waitUntil(`advance ${name}`, async () => {
      const [task] = await listTasks(name)
      if (task?.trace !== undefined) {
        throw new Error(task.trace)
      }
      const { offsets } = await request<{ offsets: { offset: Offset }[] }>('GET', `/${name}/offsets`)
      return offsets.some(({ offset }) => isReached(offset))
    })

  await waitUntil('start', () =>
    request('GET', '').then(
      () => true,
      () => false,
    ),
  )
  return {
    request,
    waitForOffset,
    async add({ name, config }, databaseUrl) {
      const { hostname, port, username, password } = new URL(databaseUrl)
      const connection = {
        'database.hostname': hostname,
        'database.port': port,
        'database.user': username,
        'database.password': password,
        'schema.history.internal.kafka.bootstrap.servers': bootstrapServers,
      }
      await request('POST', '', { name, config: { ...config, ...connection } })
      await waitForOffset(name)
    },
    async stopConnector(name) {
      await request('PUT', `/${name}/stop`)
      await waitUntil(`stop ${name}`, async () => (await listTasks(name)).length === 0)
    },
    async stop() {
      if (worker.kill('SIGKILL')) {
        await once(worker, 'exit')
      }
      await rm(directory, { recursive: true, force: true })
      watchdog.dismiss()
    },
  }
}

function buildWorkerProperties(bootstrapServers: string, address: string, directory: string): string {
  return [
    `bootstrap.servers=${bootstrapServers}`,
    `listeners=${address}`,
    'key.converter=org.apache.kafka.connect.json.JsonConverter',
    'value.converter=org.apache.kafka.connect.json.JsonConverter',
    `offset.storage.file.filename=${join(directory, 'offsets')}`,
    'offset.flush.interval.ms=500',
    'task.shutdown.graceful.timeout.ms=60000',
    // Scanning every jar for plugins would take most of the start.
    'plugin.discovery=service_load',
  ].join('\n')
}
