/** A schedule sends this to functions that may otherwise be idle for weeks. They return at once. */
export const keepActiveEvent = { keepActive: true } as const

export function isKeepActive(event: unknown): boolean {
  return typeof event === 'object' && event !== null && 'keepActive' in event && event.keepActive === true
}
