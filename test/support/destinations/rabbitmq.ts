import assert from 'node:assert'
import { execFile, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { connect, type Channel, type GetMessage } from 'amqplib'
import { waitOrWarn } from '../../../scripts/support/poll.js'
import { pickFreePort } from '../../../scripts/support/ports.js'

const run = promisify(execFile)
const START_TIMEOUT_MS = 280_000
/** Erlang's schedulers spin while idle unless told otherwise, which starves everything else on a small machine. */
const ERLANG_FLAGS =
  '+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}'
/** Runs a program and kills its process group when standard input closes, even if this process crashes. */
const SUPERVISED = 'exec 3<&0; (read -r _ <&3; kill -s KILL 0) > /dev/null 2>&1 & exec "$@" < /dev/null'

export interface RabbitmqOptions {
  /** Additional lines for rabbitmq.conf. */
  readonly config?: readonly string[]
  /** A PEM certificate and key that enable a listener on `tlsPort`. */
  readonly tls?: { readonly cert: string; readonly key: string }
  /** A CA certificate file. Clients with a certificate from this CA can log in as the user in its common name. */
  readonly clientAuthorityFile?: string
}

/** A real broker on loopback, with the user `guest`. Its ports and durable data survive a restart. */
export interface Rabbitmq {
  /** The Erlang node name. */
  readonly nodeName: string
  readonly url: string
  readonly port: number
  readonly tlsPort: number
  /** Runs `use` on a new connection. */
  withChannel<Value>(use: (channel: Channel) => Promise<Value>): Promise<Value>
  /** Declares a durable topic exchange and a durable queue of this name, and binds them. */
  declare(name: string, options?: { readonly bindingKey?: string; readonly arguments?: object }): Promise<void>
  /** Removes and returns a queue's messages. */
  takeAll(queue: string): Promise<GetMessage[]>
  /** Evaluates an Erlang expression in the broker. It takes a fraction of the time of rabbitmqctl. */
  evaluate(expression: string): Promise<string>
  /** Kills the broker without warning. */
  kill(): Promise<void>
  /** Shuts the broker down if it runs and starts it again. */
  restart(): Promise<void>
  freeze(): void
  thaw(): void
  /** Stops all processes and removes the data. */
  stop(): Promise<void>
}

/** What the nodes of a cluster share: the programs, the port mapper (epmd) and the cookie. */
export interface Erlang {
  readonly bin: string
  readonly env: NodeJS.ProcessEnv
  readonly cookie: string
  stop(): Promise<void>
}

/** Installs RabbitMQ if necessary and starts it. */
export async function startRabbitmq(options: RabbitmqOptions = {}): Promise<Rabbitmq> {
  const erlang = await startErlang()
  try {
    const broker = await startRabbitmqNode(erlang, 'outbox@localhost', options)
    return { ...broker, stop: () => broker.stop().finally(() => erlang.stop()) }
  } catch (error) {
    await erlang.stop()
    throw error
  }
}

/** Installs RabbitMQ if necessary and starts a port mapper on loopback. */
export async function startErlang(): Promise<Erlang> {
  const script = fileURLToPath(new URL('../../../scripts/fetch-tool.sh', import.meta.url))
  const bin = (await run(script, ['rabbitmq', join(tmpdir(), 'outbox-tools')])).stdout.trim()

  const epmdPort = await pickFreePort()
  const env = {
    PATH: `${bin}:${process.env.PATH}`,
    LANG: 'C.UTF-8',
    ERL_FLAGS: ERLANG_FLAGS,
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: String(epmdPort),
  }
  const epmd = supervise(join(bin, 'epmd'), env)
  return { bin, env, cookie: randomUUID(), stop: () => epmd.end('SIGKILL') }
}

/** Starts a node that can form a cluster with the other nodes that use `erlang`. */
export async function startRabbitmqNode(erlang: Erlang, nodeName: string, options: RabbitmqOptions): Promise<Rabbitmq> {
  const { bin } = erlang
  const home = await mkdtemp(join(tmpdir(), 'outbox-rabbitmq-'))
  const [port, tlsPort, nodePort] = await Promise.all([pickFreePort(), pickFreePort(), pickFreePort()])
  await writeConfiguration(home, port, tlsPort, options)
  await writeFile(join(home, '.erlang.cookie'), erlang.cookie, { mode: 0o400 })

  const url = `amqp://127.0.0.1:${port}`
  const env = {
    ...erlang.env,
    HOME: home,
    RABBITMQ_NODENAME: nodeName,
    RABBITMQ_DIST_PORT: String(nodePort),
    RABBITMQ_CONFIG_FILE: join(home, 'rabbitmq.conf'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(home, 'plugins'),
    RABBITMQ_MNESIA_BASE: join(home, 'data'),
    RABBITMQ_LOG_BASE: join(home, 'logs'),
    // With this, the start script becomes the broker's process so that signals reach the broker itself.
    RUNNING_UNDER_SYSTEMD: 'true',
  }
  let server: Supervised | undefined

  const broker: Rabbitmq = {
    nodeName,
    url,
    port,
    tlsPort,
    async withChannel(use) {
      const connection = await connect(url, { noDelay: true })
      connection.on('error', () => undefined)
      try {
        return await use(await connection.createChannel())
      } finally {
        await connection.close().catch(() => undefined)
      }
    },
    declare: (name, queue = {}) =>
      broker.withChannel(async (channel) => {
        await channel.assertExchange(name, 'topic', { durable: true })
        await channel.assertQueue(name, { durable: true, arguments: queue.arguments })
        await channel.bindQueue(name, name, queue.bindingKey ?? '#')
      }),
    takeAll: (queue) =>
      broker.withChannel(async (channel) => {
        const messages: GetMessage[] = []
        for (;;) {
          const message = await channel.get(queue, { noAck: true })
          if (message === false) {
            return messages
          }
          messages.push(message)
        }
      }),
    async evaluate(expression) {
      const call = run(join(bin, '../lib/erlang/bin/erl_call'), ['-address', `127.0.0.1:${nodePort}`, '-e'], { env })
      call.child.stdin?.end(`${expression}.\n`)
      const { stdout } = await call
      if (!stdout.startsWith('{ok,')) {
        throw new Error(`RabbitMQ cannot evaluate ${expression}: ${stdout}`)
      }
      return stdout
    },
    kill: async () => server?.end('SIGKILL'),
    async restart() {
      await server?.end('SIGTERM')
      const started = supervise(join(bin, 'rabbitmq-server'), env)
      server = started
      const isReady = () => started.output().includes('completed with')
      await waitOrWarn('the start of RabbitMQ', START_TIMEOUT_MS / 1000, () => isReady() || started.hasEnded())
      assert(isReady(), `RabbitMQ did not start: ${started.output()}`)
    },
    freeze: () => server?.signal('SIGSTOP'),
    thaw: () => server?.signal('SIGCONT'),
    async stop() {
      await broker.kill()
      await rm(home, { recursive: true, force: true })
    },
  }

  await broker.restart().catch(async (error: unknown) => {
    await broker.stop()
    throw error
  })
  return broker
}

interface Supervised {
  output(): string
  hasEnded(): boolean
  signal(signal: NodeJS.Signals): void
  end(signal: NodeJS.Signals): Promise<void>
}

function supervise(program: string, env: NodeJS.ProcessEnv): Supervised {
  // Use a separate process group because the entire group gets killed.
  const child = spawn('/bin/sh', ['-c', SUPERVISED, 'sh', program], { env, detached: true })
  const exited = once(child, 'exit')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
  }
  return {
    output: () => output,
    hasEnded: () => child.exitCode !== null || child.signalCode !== null,
    signal: (signal) => void child.kill(signal),
    async end(signal) {
      child.kill(signal)
      child.kill('SIGCONT')
      await exited
    },
  }
}

async function writeConfiguration(
  home: string,
  port: number,
  tlsPort: number,
  { config = [], tls, clientAuthorityFile }: RabbitmqOptions,
): Promise<void> {
  const lines = [`listeners.tcp.1 = 127.0.0.1:${port}`, ...config]
  if (tls !== undefined) {
    await writeFile(join(home, 'cert.pem'), tls.cert)
    await writeFile(join(home, 'key.pem'), tls.key)
    lines.push(
      `listeners.ssl.1 = 127.0.0.1:${tlsPort}`,
      `ssl_options.certfile = ${home}/cert.pem`,
      `ssl_options.keyfile = ${home}/key.pem`,
      `ssl_options.verify = ${clientAuthorityFile === undefined ? 'verify_none' : 'verify_peer'}`,
    )
  }
  if (clientAuthorityFile !== undefined) {
    lines.push(
      `ssl_options.cacertfile = ${clientAuthorityFile}`,
      'ssl_options.fail_if_no_peer_cert = false',
      'ssl_cert_login_from = common_name',
      'auth_mechanisms.1 = PLAIN',
      'auth_mechanisms.2 = EXTERNAL',
    )
  }
  await writeFile(join(home, 'rabbitmq.conf'), `${lines.join('\n')}\n`)
  await writeFile(
    join(home, 'plugins'),
    clientAuthorityFile === undefined ? '[].\n' : '[rabbitmq_auth_mechanism_ssl].\n',
  )
}
