/** The `errorCode` filter that matches only `TooLarge`. Without the equals sign, it matches all size errors. */
const EXACTLY_TOO_LARGE = '=TooLarge'

/** Returns the `errorCode` filter that matches this code and no other. */
export const toErrorFilter = (code: string): string => (code === 'TooLarge' ? EXACTLY_TOO_LARGE : code)

/** Returns the code that an `errorCode` filter names. */
export const toErrorCode = (filter: string): string => (filter === EXACTLY_TOO_LARGE ? 'TooLarge' : filter)
