/** What a running benchmark may use of its surroundings. */
export interface BenchTools {
  /** Registers an action that runs however the benchmark ends. The last one runs first. */
  atEnd(action: () => Promise<unknown>): void
  /** Prints a line of progress to stderr. */
  say(line: string): void
}

/** Runs `work`, and then the actions that it registered, also after an error or a signal. */
export async function withTools<Value>(name: string, work: (tools: BenchTools) => Promise<Value>): Promise<Value> {
  const actions: (() => Promise<unknown>)[] = []
  const cleanUp = async (): Promise<void> => {
    for (const action of actions.splice(0).reverse()) await action().catch(() => undefined)
  }
  const interrupt = (): void => void cleanUp().finally(() => process.exit(130))
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  try {
    return await work({ atEnd: (action) => actions.push(action), say: (line) => console.error(`${name}: ${line}`) })
  } finally {
    await cleanUp()
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
  }
}
