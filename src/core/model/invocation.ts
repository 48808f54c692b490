import { processWide } from '../../platform/process-wide.js'

/**
 * The event that the doorbell sends to the relay. The relay drains the outbox and returns, regardless of its profile.
 * Otherwise, 100 invocations would keep 100 relays running for a minute.
 */
export const ringEvent = { doorbell: 'ring' } as const

export function isDoorbellInvocation(event: unknown): boolean {
  return (event as Partial<typeof ringEvent> | null | undefined)?.doorbell === ringEvent.doorbell
}

/** Sent on a schedule to functions that might otherwise be idle for weeks. They return immediately. */
export const keepActiveEvent = { keepActive: true } as const

export function isKeepActive(event: unknown): boolean {
  return typeof event === 'object' && event !== null && 'keepActive' in event && event.keepActive === true
}

/**
 * The maximum number of relay restarts per outbox in `RESTART_WINDOW_MS`. A poison event causes about four crashes in
 * that time.
 */
export const MAX_RESTARTS = 10
export const RESTART_WINDOW_MS = 300_000

interface DoorbellState {
  /** Whether this process has a way to invoke the relay. */
  exists: boolean
  /** Whether a writer already checked for a missing doorbell. */
  isChecked: boolean
}

export const doorbellState = (): DoorbellState => processWide('doorbell', () => ({ exists: false, isChecked: false }))
