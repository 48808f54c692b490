import { useEffect, useState } from 'preact/hooks'
import type { CallName, Calls } from '../../contract.js'
import { call, getErrorMessage } from './call.js'
import { capitalizeFirst, formatClockTime } from './format.js'
import { shouldPoll, onRefresh } from './polling.js'

export interface QueryResult<Name extends CallName> {
  /** Undefined until the first response arrives. */
  readonly answer: Calls[Name]['answer'] | null | undefined
  /** Set if the last call failed or a refresh is taking too long. In both cases, the data is stale. */
  readonly error: string | null
}

/** After a slow call, wait this multiple of its duration to limit the load on a struggling database. */
const COOLDOWN_FACTOR = 10
const SLOW_CALL_MS = 2000
const MAX_COOLDOWN_MS = 5 * 60_000
/** The server retries a failing database for about a minute, so don't wait for an error to mark the data as stale. */
const STALE_AFTER_MS = 5000

export const STILL_WAITING = 'The database has not responded to the latest refresh yet.'

/**
 * Polls an API call while the page is in use. A null request disables it. If `intervalSeconds` is null, the call is
 * repeated only when the user refreshes or returns to the page.
 */
export function useQuery<Name extends CallName>(
  name: Name,
  request: Calls[Name]['request'] | null,
  intervalSeconds: number | null,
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
    let isFresh = false
    let cooldownUntilMs = 0
    let staleTimer: ReturnType<typeof setTimeout> | undefined

    const refresh = async (): Promise<void> => {
      isOutdated = isLoading
      if (isLoading) {
        return
      }

      isLoading = true
      const startedAtMs = Date.now()
      if (isFresh) {
        staleTimer = setTimeout(() => setFailure({ key, error: STILL_WAITING }), STALE_AFTER_MS)
      }

      const result = await call(name, request).catch(getErrorMessage)
      clearTimeout(staleTimer)
      isLoading = false
      if (isCanceled) {
        return
      }

      const durationMs = Date.now() - startedAtMs
      const cooldownMs = durationMs < SLOW_CALL_MS ? 0 : Math.min(COOLDOWN_FACTOR * durationMs, MAX_COOLDOWN_MS)
      cooldownUntilMs = Date.now() + cooldownMs

      isFresh = typeof result !== 'string'
      if (typeof result === 'string') {
        setFailure({ key, error: describeFailure(result, cooldownMs) })
      } else {
        setReply({ key, answer: result.answer })
        setFailure(undefined)
      }

      if (isOutdated) {
        void refresh()
      }
    }

    const poll = () => {
      if (shouldPoll() && !isLoading && Date.now() >= cooldownUntilMs) {
        void refresh()
      }
    }

    void refresh()
    const timer = intervalSeconds === null ? undefined : setInterval(poll, intervalSeconds * 1000)
    const unsubscribe = onRefresh(() => void refresh())

    return () => {
      isCanceled = true
      clearInterval(timer)
      clearTimeout(staleTimer)
      unsubscribe()
    }
  }, [name, key, intervalSeconds])

  // Ignore results that belong to a previous request.
  return {
    answer: reply?.key === key ? reply.answer : undefined,
    error: failure?.key === key ? failure.error : null,
  }
}

function describeFailure(error: string, cooldownMs: number): string {
  const sentence = capitalizeFirst(error).replace(/\.?$/, '.')
  if (cooldownMs === 0) {
    return sentence
  }

  const until = formatClockTime(Date.now() + cooldownMs, Date.now())
  return `${sentence} Auto-refresh is paused until ${until}. To try again now, choose Refresh.`
}
