import type { DeployedOutbox } from '../deployed-outbox.js'
import type { DeployedService } from '../deployed-service.js'
import type { Programs } from '../programs.js'
import type { SlowFailures } from '../slow-failures.js'
import type { ThrowawayStack } from '../stack.js'

/** What the checks share during a run. */
export interface Context {
  readonly stack: ThrowawayStack
  readonly programs: Programs
  readonly outbox: DeployedOutbox
  readonly service: DeployedService
  readonly slowFailures: SlowFailures
}
