/** Truncates text to `length` characters, ending in an ellipsis if anything was cut. */
export function truncateText(text: string, length: number): string {
  const characters = Array.from(text)
  return characters.length <= length ? text : `${characters.slice(0, length - 1).join('')}…`
}

/** Formats a count. The console groups digits, but the CLI doesn't because scripts may read its output. */
export type CountFormat = (count: number) => string

/** Formats a count with its noun, such as `1 event`. */
export function pluralize(count: number, noun: string, format: CountFormat = String): string {
  return `${format(count)} ${noun}${count === 1 ? '' : 's'}`
}

export const capitalizeName = (role: string): string => role.charAt(0).toUpperCase() + role.slice(1)
