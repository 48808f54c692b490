import { once } from 'node:events'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'

/** Utilities available to a running rig or benchmark. */
export interface BenchTools {
  /** Registers a cleanup action that runs regardless of how the run ends. Actions run in reverse order. */
  atEnd(action: () => Promise<unknown>): void
  /** Prints a line of progress to stderr. */
  say(line: string): void
}

/** Runs `work` and then its cleanup actions, even after an error or a signal. */
export async function withTools<Value>(name: string, work: (tools: BenchTools) => Promise<Value>): Promise<Value> {
  const actions: (() => Promise<unknown>)[] = []
  const cleanUp = async (): Promise<void> => {
    for (const action of actions.splice(0).reverse()) {
      await action().catch(() => undefined)
    }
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

/** Listens on a free local port until the run ends. Returns the server's URL. */
export async function listen(server: Server, tools: BenchTools): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  tools.atEnd(() => {
    server.close().closeAllConnections()
    return once(server, 'close')
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
