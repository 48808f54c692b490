import type * as Amqp from 'amqplib'
import { explainMissingPackage } from '../../core/model/optional-package.js'
import { withinTimeout } from '../../platform/timeout.js'
import type { SecretReader } from '../shared/secret-reader.js'
import { VERIFY_CERTIFICATE } from '../shared/tls-secret.js'
import { PublishChannel } from './channel.js'
import type { Login } from './login.js'

/** How long to wait for a graceful close before destroying the socket. */
const CLOSE_TIMEOUT_MS = 500

type Client = Pick<typeof Amqp, 'connect' | 'credentials'>

export async function loadClient(): Promise<Client> {
  try {
    const amqp: Client & { readonly default?: Client } = await import('amqplib')
    // In a bundle, a lazily loaded CommonJS package has only a default export.
    return amqp.default ?? amqp
  } catch (error) {
    return explainMissingPackage('A RabbitMQ destination', 'amqplib')(error)
  }
}

/** A connection and its idle channels. Sessions never reconnect. Instead, the publisher replaces a closed session. */
export class Session {
  /** Aborting this destroys the socket, at any stage of the connection. */
  readonly #socketController = new AbortController()
  readonly #connection: Promise<Amqp.ChannelModel>
  readonly #idleChannels: Promise<PublishChannel>[] = []
  #blockedReason: string | undefined

  constructor(url: string, login: SecretReader<Login>) {
    this.#connection = this.#connect(url, login)
    this.#connection.catch(() => this.destroy())
  }

  get hasEnded(): boolean {
    return this.#socketController.signal.aborted
  }

  /** The reason the broker blocked this connection, or undefined if it isn't blocked. */
  get blockedReason(): string | undefined {
    return this.#blockedReason
  }

  /** Calls `use` with a pooled channel. If `use` throws, the channel has closed and isn't returned to the pool. */
  async withChannel(use: (channel: PublishChannel) => Promise<void>): Promise<void> {
    const connection = await this.#connection
    const channel = this.#idleChannels.pop() ?? this.#openChannel(connection)
    await use(await channel)
    this.#idleChannels.push(channel)
  }

  async close(): Promise<void> {
    await withinTimeout(CLOSE_TIMEOUT_MS, async () => (await this.#connection).close()).catch(() => undefined)
    this.destroy()
  }

  destroy(): void {
    this.#socketController.abort()
  }

  async #openChannel(connection: Amqp.ChannelModel): Promise<PublishChannel> {
    const channel = await connection.createConfirmChannel()
    // Open the replacement before amqplib frees this channel's number. If the number were reused, the open request
    // could overtake frames still buffered for the old channel, and the broker wouldn't respond.
    channel.once('error', () => {
      const replacement = this.#openChannel(connection)
      replacement.catch(() => this.destroy())
      this.#idleChannels.push(replacement)
    })
    return new PublishChannel(channel)
  }

  async #connect(url: string, secret: SecretReader<Login>): Promise<Amqp.ChannelModel> {
    const [amqp, login] = await Promise.all([loadClient(), secret.read()])
    const { signal } = this.#socketController
    signal.throwIfAborted()

    const options = {
      signal,
      // Nagle's algorithm would add about 40 ms to each confirmation.
      noDelay: true,
      clientProperties: { connection_name: 'outbox-relay' },
      ...VERIFY_CERTIFICATE,
      ...(login === undefined ? {} : { ...login.tls, credentials: toAmqpCredentials(amqp, login) }),
    }

    // Older versions of amqplib default to a frame size that RabbitMQ 4.1 rejects.
    const connection = await amqp.connect(`${url}?frameMax=131072`, options)
    connection.on('error', () => this.destroy())
    connection.on('close', () => this.destroy())
    connection.on('blocked', (reason: string) => (this.#blockedReason = reason))
    connection.on('unblocked', () => (this.#blockedReason = undefined))

    return connection
  }
}

function toAmqpCredentials({ credentials }: Client, { user }: Login): ReturnType<Client['credentials']['external']> {
  return user === undefined ? credentials.external() : credentials.plain(user.username, user.password)
}
