import { RollbackTransactionCommand, TransactionNotFoundException, type RDSDataClient } from '@aws-sdk/client-rds-data'
import { setTimeout as pause } from 'node:timers/promises'
import { createDataApiDatabase, createInbox, sqsHandler } from '../../../../src/client/drivers/data-api.js'
import type { DataApiTransaction } from '../../../../src/client/drivers/data-api.js'
import { OutboxError } from '../../../../src/core/model/errors.js'
import type { ReceivedEvent } from '../../../../src/core/model/received-event.js'
import { createRdsDataClient } from '../../../../src/db/data-api/client.js'
import type { SqsEventRecord } from '../../../../src/local/sqs/lambda-event.js'
import type { LocalStackDescription } from '../../../../src/local/stack.js'
import { entryName } from '../../../support/deliveries/judge.js'
import { effectName } from './effects.js'
import type { Invocation } from './faults.js'

/** Replaces the Data API's three-minute idle transaction timeout, which is too long for a run. */
const idleMs = 2_000
const APPLY = 'INSERT INTO chaos.applied (entry, replay_id) VALUES (:entry, :replay_id)'

const waitForever = () => new Promise<never>(() => undefined)

/** A consumer function's execution environment. After it dies, none of its calls reach the Data API. */
export class Instance {
  #isDead = false
  #invocation!: Invocation
  #onDeath: () => void = () => undefined
  readonly #client: RDSDataClient
  readonly #handler: ReturnType<typeof sqsHandler>

  constructor(
    private readonly stack: LocalStackDescription,
    private readonly destination: string,
  ) {
    const { endpoint, region, resourceArn, secretArn, database: name } = stack
    this.#client = createRdsDataClient({
      endpoint,
      region,
      credentials: { accessKeyId: 'local', secretAccessKey: 'local' },
    })
    this.#watchCalls()

    const database = createDataApiDatabase({ client: this.#client, resourceArn, secretArn, database: name })
    // One consumer also records its events in the unnamed inbox.
    const inbox = createInbox({ database, consumer: destination, ownsUnnamedInbox: destination === 'topic' })
    this.#handler = sqsHandler(inbox, { '*': (event, tx) => this.#apply(event, tx) }, (error) => {
      if (error instanceof OutboxError && error.code === 'HandlerTimedOut') {
        this.#invocation.timedOut()
      }
    })
  }

  get isDead(): boolean {
    return this.#isDead
  }

  /** Returns the ids of the messages that Lambda leaves in the queue. */
  async invoke(Records: readonly SqsEventRecord[], invocation: Invocation): Promise<readonly string[]> {
    this.#invocation = invocation
    const endMs = Date.now() + invocation.timeoutMs
    const timer = setTimeout(() => {
      invocation.timedOut()
      this.#die()
    }, invocation.timeoutMs)

    const death = new Promise<undefined>((resolve) => (this.#onDeath = () => resolve(undefined)))
    const context = { getRemainingTimeInMillis: () => endMs - Date.now() }
    const response = await Promise.race([this.#handler({ Records }, context), death]).finally(() => clearTimeout(timer))
    if (response === undefined || invocation.losesResponse()) {
      return Records.map(({ messageId }) => messageId)
    }
    return response.batchItemFailures.map(({ itemIdentifier }) => itemIdentifier)
  }

  async #apply({ id, replayid = '' }: ReceivedEvent, tx: DataApiTransaction): Promise<void> {
    const entry = entryName(id, this.destination)
    const { timeoutMs, strike } = this.#invocation
    const injectFault = async (moment: 'before' | 'after'): Promise<void> => {
      const fault = this.#isDead ? undefined : strike(effectName(entry, replayid), moment)
      if (fault === 'error' || fault === 'poison') {
        throw new Error('the handler failed')
      }
      if (fault === 'death') {
        this.#die()
      }
      // The handler resumes later, even though its message was reported as failed.
      if (fault === 'timeout') {
        await pause(timeoutMs)
      }
    }

    await injectFault('before')
    await tx.execute({ sql: APPLY, parameters: { entry, replay_id: replayid }, repeatable: false })
    await injectFault('after')
  }

  #die(): void {
    this.#isDead = true
    this.#onDeath()
  }

  /** Blocks a dead instance's calls and rolls back idle transactions. */
  #watchCalls(): void {
    const timers = new Map<string, NodeJS.Timeout>()
    const expiries = new WeakSet<object>()
    const expire = (transactionId: string) => {
      const input = { resourceArn: this.stack.resourceArn, secretArn: this.stack.secretArn, transactionId }
      expiries.add(input)
      // If a fault hits this call, the transaction gets a new timer.
      this.#client.send(new RollbackTransactionCommand(input)).catch(() => undefined)
    }

    const findTransactionId = (fields: object) => (fields as { readonly transactionId?: string }).transactionId
    this.#client.middlewareStack.add((next, { commandName = '' }) => async (call) => {
      if (this.#isDead && !expiries.has(call.input)) {
        return waitForever()
      }

      let openTransactionId = findTransactionId(call.input)
      const id = openTransactionId ?? ''
      clearTimeout(timers.get(id))
      timers.delete(id)

      try {
        const result = await next(call)
        openTransactionId = /^(Commit|Rollback)/.test(commandName)
          ? undefined
          : (openTransactionId ?? findTransactionId(result.output))
        return result
      } catch (error) {
        const isStackGone = (error as { readonly code?: string }).code === 'ECONNREFUSED'
        if (error instanceof TransactionNotFoundException || isStackGone) {
          openTransactionId = undefined
        }
        throw error
      } finally {
        if (openTransactionId !== undefined) {
          timers.set(openTransactionId, setTimeout(expire, idleMs, openTransactionId).unref())
        }
      }
    })
  }
}
