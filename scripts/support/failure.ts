// Formats failures for a rig's output.

export const getFailureMessage = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** Returns the last lines of a long output. */
export const tail = (text: string, lines = 15): string => text.trimEnd().split('\n').slice(-lines).join('\n')
