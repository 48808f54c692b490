import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { pickFreePort } from '../../../scripts/support/ports.js'
import { startWatchdog } from '../../../src/local/server/watchdog.js'
import { kafkaTopics, type KafkaTopics } from './kafka-topics.js'

const run = promisify(execFile)
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk'

/** These flags trade a JVM's peak speed for a cheap start. */
export const QUICK_JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Xms256m', '-Xmx768m']

const COMMON_PROPERTIES = {
  'controller.listener.names': 'CONTROLLER',
  'auto.create.topics.enable': false,
  'log.cleaner.dedupe.buffer.size': 2_097_152,
  'initial.broker.registration.timeout.ms': 300_000,
}

interface Listener {
  readonly protocol: 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL'
  readonly port: number
  /** The port of a proxy in front of the listener. Clients bypass a proxy unless the broker advertises it. */
  readonly advertisedPort?: number
}

export interface KafkaOptions {
  /** Additional listeners, keyed by uppercase name. */
  readonly listeners?: Readonly<Record<string, Listener>>
  readonly properties?: Readonly<Record<string, string>>
  /** SCRAM credentials, such as `SCRAM-SHA-512=[name=relay,password=secret]`. */
  readonly scram?: readonly string[]
  /** A directory with additional classes for the broker. */
  readonly classes?: string
  readonly neverRestarts?: boolean
  readonly jvmFlags?: readonly string[]
}

export interface KafkaServer {
  readonly classPath: string
  /** Stops the broker with a controlled shutdown and keeps its data. */
  shutDown(): Promise<void>
  /** Kills the broker with SIGKILL and keeps its data. */
  kill(): Promise<void>
  /** Starts a killed broker on the same ports. */
  start(): Promise<void>
  restart(): Promise<void>
  /** Suspends the broker. Its sockets stay open, but it doesn't respond until `thaw` is called. */
  freeze(): void
  thaw(): void
  /** Stops the broker and removes its data. */
  stop(): Promise<void>
}

export interface TestKafka extends KafkaServer, KafkaTopics {
  /** The address of the plaintext listener. */
  readonly bootstrapServers: string
}

type Properties = Readonly<Record<string, string | number | boolean>>

/** Installs Kafka if necessary and returns its class path. */
export async function fetchKafka(): Promise<string> {
  const fetchTool = fileURLToPath(new URL('../../../scripts/fetch-tool.sh', import.meta.url))
  return join((await run(fetchTool, ['kafka', join(tmpdir(), 'outbox-tools')])).stdout.trim(), '*')
}

/** Starts one broker on loopback. The broker exits with this process. */
export async function startKafka(options: KafkaOptions = {}): Promise<TestKafka> {
  const port = await pickFreePort()
  const server = await startKafkaServer(1, buildSingleNodeProperties(port, await pickFreePort(), options), options)
  return { ...server, ...kafkaTopics(port), bootstrapServers: `127.0.0.1:${port}` }
}

/** Starts a broker or controller. `properties` must specify its roles and listeners. It exits with this process. */
export async function startKafkaServer(
  nodeId: number,
  properties: Properties,
  options: Pick<KafkaOptions, 'scram' | 'classes' | 'jvmFlags'> = {},
): Promise<KafkaServer> {
  const classPath = await fetchKafka()
  const directory = await mkdtemp(join(tmpdir(), 'outbox-kafka-'))
  const watchdog = startWatchdog(
    { dataDirectory: directory, temporary: directory },
    { pidFile: 'pid', signals: ['SIGKILL', 'SIGKILL'] },
  )

  const [data, file] = [join(directory, 'data'), join(directory, 'server.properties')]
  const java = [...(options.jvmFlags ?? QUICK_JVM), '-cp', [classPath, options.classes ?? []].flat().join(':')]
  await writeFile(file, formatProperties({ 'node.id': nodeId, 'log.dirs': data, ...COMMON_PROPERTIES, ...properties }))

  if (options.scram === undefined) {
    // A broker needs only this file, and writing it saves the start of a JVM.
    await mkdir(data)
    await writeFile(join(data, 'meta.properties'), `version=1\nnode.id=${nodeId}\ncluster.id=${CLUSTER_ID}\n`)
  } else {
    const users = options.scram.flatMap((user) => ['--add-scram', user])
    await run('java', [...java, 'kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file, ...users])
  }

  let broker: ChildProcess
  const start = async (): Promise<void> => {
    const logging = ['defaultLogLevel=warn', 'log.kafka.server.KafkaRaftServer=info'].map(
      (setting) => `-Dorg.slf4j.simpleLogger.${setting}`,
    )
    broker = spawn('java', [...java, ...logging, 'kafka.Kafka', file], { stdio: ['ignore', 'ignore', 'pipe'] })
    await Promise.all([waitUntilStarted(broker), writeFile(join(directory, 'pid'), `${broker.pid}\n`)])
  }
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    if (broker.kill(signal)) {
      await once(broker, 'exit')
    }
  }
  const kill = (): Promise<void> => end('SIGKILL')

  await start()
  return {
    classPath,
    start,
    shutDown: () => end('SIGTERM'),
    kill,
    restart: () => kill().then(start),
    freeze: () => void broker.kill('SIGSTOP'),
    thaw: () => void broker.kill('SIGCONT'),
    async stop() {
      await kill()
      await rm(directory, { recursive: true, force: true })
      watchdog.dismiss()
    },
  }
}

function waitUntilStarted(broker: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = ''
    broker.stderr?.on('data', (chunk: Buffer) => {
      log = log.slice(-4000) + chunk.toString()
      if (log.includes('Kafka Server started')) {
        resolve()
      }
    })
    broker.once('error', reject).once('close', () => reject(new Error(`Kafka did not start:\n${log}`)))
  })
}

function buildSingleNodeProperties(port: number, controllerPort: number, options: KafkaOptions): Properties {
  const listeners = Object.entries<Listener>({
    PLAINTEXT: { protocol: 'PLAINTEXT', port },
    CONTROLLER: { protocol: 'PLAINTEXT', port: controllerPort },
    ...options.listeners,
  })
  return {
    'process.roles': 'broker,controller',
    'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
    listeners: listeners.map(([name, listener]) => `${name}://127.0.0.1:${listener.port}`).join(),
    'advertised.listeners': listeners
      .map(([name, listener]) => `${name}://127.0.0.1:${listener.advertisedPort ?? listener.port}`)
      .join(),
    'listener.security.protocol.map': listeners.map(([name, listener]) => `${name}:${listener.protocol}`).join(),
    'offsets.topic.replication.factor': 1,
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
    // A broker that misses heartbeats on a busy machine stays the leader unless it has to be replaced by a restart.
    'broker.session.timeout.ms': options.neverRestarts === true ? 600_000 : 9000,
    ...options.properties,
  }
}

function formatProperties(properties: Properties): string {
  return Object.entries(properties)
    .map(([name, value]) => `${name}=${String(value)}\n`)
    .join('')
}
