import { useEffect, useState } from 'preact/hooks'
import type { CallName, Calls } from '../../contract.js'
import { call, getErrorMessage } from './call.js'
import { shouldPoll, onRefresh } from './polling.js'

export interface QueryResult<Name extends CallName> {
  /** Undefined until the first response arrives. */
  readonly answer: Calls[Name]['answer'] | null | undefined
  /** The error from the last call. If set, the data is stale. */
  readonly error: string | null
}

/** After a slow call, wait this multiple of its duration to limit the load on a struggling database. */
const COOLDOWN_FACTOR = 10
const SLOW_CALL_MS = 2000
const MAX_COOLDOWN_MS = 5 * 60_000

/** Polls an API call while the page is in use. A null request disables it. */
export function useQuery<Name extends CallName>(
  name: Name,
  request: Calls[Name]['request'] | null,
  intervalSeconds: number,
): QueryResult<Name> {
  const [reply, setReply] = useState<{ readonly key: string; readonly answer: Calls[Name]['answer'] }>()
  const [failure, setFailure] = useState<{ readonly key: string; readonly error: string }>()
  const key = JSON.stringify(request)

  useEffect(() => {
    if (request === null) {
      return
    }

    let isLoading = false
    // A call already in flight when a refresh is requested may return data from before the user's action.
    let isOutdated = false
    let isCanceled = false
    let cooldownUntilMs = 0

    const refresh = async (): Promise<void> => {
      isOutdated = isLoading
      if (isLoading) {
        return
      }

      isLoading = true
      const startedAtMs = Date.now()
      try {
        const { answer } = await call(name, request)
        if (isCanceled) {
          return
        }
        setReply({ key, answer })
        setFailure(undefined)
      } catch (error) {
        if (!isCanceled) {
          setFailure({ key, error: getErrorMessage(error) })
        }
      } finally {
        isLoading = false
        const durationMs = Date.now() - startedAtMs
        cooldownUntilMs =
          durationMs < SLOW_CALL_MS ? 0 : Date.now() + Math.min(COOLDOWN_FACTOR * durationMs, MAX_COOLDOWN_MS)
        if (isOutdated && !isCanceled) {
          void refresh()
        }
      }
    }

    void refresh()
    const timer = setInterval(() => {
      if (shouldPoll() && !isLoading && Date.now() >= cooldownUntilMs) {
        void refresh()
      }
    }, intervalSeconds * 1000)
    const unsubscribe = onRefresh(() => void refresh())

    return () => {
      isCanceled = true
      clearInterval(timer)
      unsubscribe()
    }
  }, [name, key, intervalSeconds])

  // Ignore results that belong to a previous request.
  return {
    answer: reply?.key === key ? reply.answer : undefined,
    error: failure?.key === key ? failure.error : null,
  }
}
