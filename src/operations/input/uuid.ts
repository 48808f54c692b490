/** Reads a UUID as people paste it, in either case and with surrounding space. Returns null if the text is none. */
export function parseUuid(text: string): string | null {
  const uuid = text.trim().toLowerCase()
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(uuid) ? uuid : null
}

/** Tells whether an event can have this id on any engine. MySQL stores any text that is no longer than a UUID. */
export function isEventId(text: string): boolean {
  return parseUuid(text) !== null || (text !== '' && Array.from(text).length <= 36)
}
