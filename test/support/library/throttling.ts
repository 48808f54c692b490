// Throttles a call of createRdsDataClient(), and lets the caller continue at a known point of its retry.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { RDSDataClient } from '@aws-sdk/client-rds-data'
import type { RecordedRequest, ServedDataApi } from '../database/data-api.js'
import type { Throttling } from './plans.js'

const THROTTLED = { kind: 'error', name: 'ThrottlingException', status: 429 } as const

/** The text that identifies the row or event of the throttled call. */
export const THROTTLED_MARK = 'that was throttled'

export interface ThrottledCall {
  /** Delivers the response if it was withheld, and returns the call's result. */
  finish(): Promise<unknown>
}

export class Throttler {
  /** Runs between the next error response and the client's decision to retry. */
  #onError: (() => Promise<void>) | undefined

  constructor(
    private readonly api: ServedDataApi,
    client: RDSDataClient,
  ) {
    client.middlewareStack.add(
      (next) => (call) =>
        next(call).catch(async (error: unknown) => {
          const onError = this.#onError
          this.#onError = undefined
          await onError?.()
          throw error
        }),
      { step: 'finalizeRequest' },
    )
  }

  throttleNextCall({ times }: Pick<Throttling, 'times'>): void {
    this.api.inject({ times, fault: THROTTLED })
  }

  /** Starts a call whose `INSERT` is throttled, and returns when the caller is to continue. */
  async start(
    { times, callerContinues }: Pick<Throttling, 'times' | 'callerContinues'>,
    send: () => PromiseLike<unknown>,
  ): Promise<ThrottledCall> {
    let deliverResponse!: () => void
    const delivered = new Promise<void>((resolve) => (deliverResponse = resolve))
    const throttled = new Promise<void>((resolve) => {
      this.#onError = () => {
        resolve()
        return delivered
      }
    })

    this.api.inject({ match: 'INSERT', times, fault: THROTTLED })
    const result = Promise.resolve(send())
    const settled = Promise.allSettled([result])
    await Promise.race([throttled, settled])

    if (callerContinues !== 'before the response') {
      deliverResponse()
      await (callerContinues === 'after the call' ? settled : nextTurn())
    }

    const finish = (): Promise<unknown> => {
      deliverResponse()
      return result
    }
    return { finish }
  }
}

/** Returns the SQL of the calls that reached the Data API between the throttled call's first and last attempts. */
export function findOvertakingCalls(requests: readonly RecordedRequest[]): (string | undefined)[] {
  const isAttempt = ({ body }: RecordedRequest) => JSON.stringify(body).includes(THROTTLED_MARK)
  return requests
    .slice(requests.findIndex(isAttempt), requests.findLastIndex(isAttempt) + 1)
    .filter((request) => !isAttempt(request))
    .map(({ sql }) => sql)
}
