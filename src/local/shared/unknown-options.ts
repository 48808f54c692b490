/** Warns of options that a function ignores. It does not refuse them, because programs that pass them must keep working. */
export function warnOfUnknownOptions(functionName: string, options: unknown, known: readonly string[]): void {
  const given = typeof options === 'string' ? { [options]: true } : (options ?? {})
  for (const [name, value] of Object.entries(given))
    if (value !== undefined && !known.includes(name))
      process.emitWarning(`${functionName} ignores "${name}". Its options are { ${known.join(', ')} }`, 'OutboxWarning')
}
