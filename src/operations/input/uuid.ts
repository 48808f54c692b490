/** Parses a UUID, ignoring case and surrounding whitespace. Returns null if it's invalid. */
export function parseUuid(text: string): string | null {
  const uuid = text.trim().toLowerCase()
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(uuid) ? uuid : null
}

/** Returns whether this is a valid event ID on at least one engine. MySQL accepts any text up to 36 characters. */
export function isEventId(text: string): boolean {
  return parseUuid(text) !== null || (text !== '' && Array.from(text).length <= 36)
}
