import type { RunTools } from '../../../scripts/support/cleanup.js'
import type { ScriptResult } from '../../../scripts/support/script.js'
import type { DestinationConfig } from '../../../src/destinations/kinds.js'

export interface Scenario {
  readonly name: string
  /** Starts the servers, injects the faults and checks the result. Cleanup actions run before the next scenario. */
  run(tools: RunTools): Promise<ScriptResult>
}

/** The name of the relays' only destination. */
export const DESTINATION = 'out'

/** A queue or topic that the relays publish to and the consumer reads from. */
export interface Destination {
  readonly config: DestinationConfig
  /**
   * Returns the message bodies that arrived since the last call, in order within each key. The consumer keeps calling
   * it during faults, so it can reject, but it must not drop messages or hang.
   */
  receive(): Promise<readonly string[]>
}
