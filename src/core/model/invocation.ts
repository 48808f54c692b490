import { processWide } from './process-wide.js'

/**
 * The doorbell invokes the relay with this event. That relay drains and returns whatever its profile is; otherwise a hundred
 * rings would keep a hundred relays running for a minute.
 */
export const ringEvent = { doorbell: 'ring' } as const

export function isRing(event: unknown): boolean {
  return (event as Partial<typeof ringEvent> | null | undefined)?.doorbell === ringEvent.doorbell
}

/** A schedule sends this to functions that may otherwise be idle for weeks. They return at once. */
export const keepActiveEvent = { keepActive: true } as const

export function isKeepActive(event: unknown): boolean {
  return typeof event === 'object' && event !== null && 'keepActive' in event && event.keepActive === true
}

/** The relays of an outbox are restarted at most this often within the window. A poison event causes about four crashes in it. */
export const MAX_RESTARTS = 10
export const RESTART_WINDOW_MS = 300_000

interface DoorbellState {
  /** Something in this process is able to ring the relay. */
  exists: boolean
  /** A writer has looked whether that is needed. */
  isChecked: boolean
}

export const doorbellState = (): DoorbellState => processWide('doorbell', () => ({ exists: false, isChecked: false }))
