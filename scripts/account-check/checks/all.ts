import { DeployedOutbox } from '../deployed-outbox.js'
import { DeployedService } from '../deployed-service.js'
import type { Programs } from '../programs.js'
import type { Check } from '../runner.js'
import { SlowFailures } from '../slow-failures.js'
import type { ThrowawayStack } from '../stack.js'
import { buildConsumerCheck, buildServiceCheck } from './consumer.js'
import { buildLoneFailureCheck } from './lone-failure.js'
import { buildOrderingCheck } from './ordering.js'
import {
  buildAlarmCheck,
  buildDataApiCheck,
  buildDeliveryCheck,
  buildDeploymentCheck,
  buildMaintenanceCheck,
  buildPayloadCheck,
  buildRollbackCheck,
  buildRotationCheck,
} from './relay.js'
import { buildRepairCheck } from './repair.js'
import { buildSlowFailuresCheck } from './slow-failures.js'
import { buildTimingsCheck } from './timings.js'

/** Returns the checks in the order in which they run. */
export function buildChecks(stack: ThrowawayStack, programs: Programs, signal: AbortSignal): readonly Check[] {
  const outbox = new DeployedOutbox(programs, signal)
  const service = new DeployedService(outbox)
  const context = { stack, programs, outbox, service, slowFailures: new SlowFailures(service) }

  return [
    buildDeploymentCheck(context),
    buildDeliveryCheck(context),
    // These two must precede the rollback, which briefly swaps the bus's route.
    buildServiceCheck(context),
    buildConsumerCheck(context),
    // Meanwhile, the slow failures that they started reach their alarms, and SNS applies the subscription's filter.
    buildAlarmCheck(context),
    buildDataApiCheck(context),
    buildRotationCheck(context),
    // This leaves the next three checks for the alarm to notice the events that it adds.
    buildLoneFailureCheck(context),
    buildOrderingCheck(context),
    buildRollbackCheck(context),
    buildPayloadCheck(context),
    buildSlowFailuresCheck(context),
    buildRepairCheck(context),
    buildMaintenanceCheck(context),
    // By now, nothing else competes for the cluster or for Lambda's concurrency.
    buildTimingsCheck(context),
  ]
}
