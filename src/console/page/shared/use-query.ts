import { useEffect, useRef, useState } from 'preact/hooks'
import type { CallName, Calls } from '../../contract.js'
import { call, getErrorMessage } from './call.js'
import { capitalizeFirst, formatClockTime } from './format.js'
import { shouldPoll, onRefresh } from './polling.js'

export interface QueryResult<Name extends CallName> {
  /** Undefined until the first response arrives. */
  readonly answer: Calls[Name]['answer'] | null | undefined
  /** Explains why the data is stale or missing. */
  readonly error: string | null
  readonly staleness: Staleness | null
}

/** The last call failed, a refresh is taking too long, or a refresh was skipped. */
export type Staleness = 'failed' | 'waiting' | 'paused'

interface Failure {
  readonly key: string
  readonly staleness: Staleness
  readonly error: string
}

/** After a slow call, wait this multiple of its duration to limit the load on a struggling database. */
const COOLDOWN_FACTOR = 10
const SLOW_CALL_MS = 2000
const MAX_COOLDOWN_MS = 5 * 60_000
/** The server retries a failing database for about a minute, so don't wait for an error to mark the data as stale. */
const STALE_AFTER_MS = 5000

const STILL_WAITING = 'The database has not responded to the latest refresh yet.'
const NOT_IN_USE = 'Auto-refresh stopped because the page was not in use. To update it, choose Refresh.'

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
  const [failure, setFailure] = useState<Failure>()
  const repliedAtMs = useRef<number | null>(null)
  const key = JSON.stringify(request)

  useEffect(() => {
    if (request === null) {
      return
    }

    let isLoading = false
    // A call already in flight when a refresh is requested may return data from before the user's action.
    let isOutdated = false
    let isCanceled = false
    // A change of interval keeps the previous reply.
    let isFresh = reply?.key === key
    let cooldownUntilMs = 0
    let staleTimer: ReturnType<typeof setTimeout> | undefined
    const markStale = (staleness: Staleness, error: string) => setFailure({ key, staleness, error })

    const refresh = async (): Promise<void> => {
      isOutdated = isLoading
      if (isLoading) {
        return
      }

      isLoading = true
      const startedAtMs = Date.now()
      if (isFresh) {
        // The data can already be old, such as after the computer slept.
        const overdueMs = startedAtMs - (repliedAtMs.current ?? 0) - (intervalSeconds ?? Infinity) * 1000
        const graceMs = overdueMs > STALE_AFTER_MS ? 0 : STALE_AFTER_MS
        staleTimer = setTimeout(() => markStale('waiting', STILL_WAITING), graceMs)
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
        const sentence = capitalizeFirst(result).replace(/\.?$/, '.')
        markStale('failed', cooldownMs === 0 ? sentence : `${sentence} ${describeCooldown(cooldownUntilMs)}`)
      } else {
        repliedAtMs.current = Date.now()
        setReply({ key, answer: result.answer })
        setFailure(undefined)
      }

      if (isOutdated) {
        void refresh()
      }
    }

    const poll = () => {
      const isInUse = shouldPoll()
      if (isLoading) {
        return
      }

      if (isInUse && Date.now() >= cooldownUntilMs) {
        void refresh()
      } else if (isFresh) {
        markStale('paused', isInUse ? `The last refresh was slow. ${describeCooldown(cooldownUntilMs)}` : NOT_IN_USE)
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
    staleness: failure?.key === key ? failure.staleness : null,
  }
}

function describeCooldown(untilMs: number): string {
  return `Auto-refresh is paused until ${formatClockTime(untilMs, Date.now())}. To try again now, choose Refresh.`
}
