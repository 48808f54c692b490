// Runs an incident up to the `outbox status` call.
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { type Check, checkDeliveries } from '../../../src/operations/format/checks.js'
import type { Incident } from './incidents.js'
import type { Lab } from './lab.js'
import { ONSET_MS, parseScenario } from './scenario.js'
import { simulate, type World } from './simulate.js'

/** A pass records its measurements when it finishes, and new settings apply to the next pass. */
export const passMs = 9000

export async function readStatusProblems({ executor }: World): Promise<readonly Check[]> {
  const state = await readDeliveryState(executor as unknown as SqlDatabase, 'outbox')
  // Other tests' transactions run in real time, so they would appear years old.
  return checkDeliveries({ ...state, alarmAgeSeconds: 5, horizonHolders: [] }, 'outbox').filter(({ ok }) => !ok)
}

/** Passes the problems that `status` reports to `react`. The service keeps writing for another `reactionMs`. */
export async function lookAtIncident(
  lab: Lab,
  incident: Incident,
  react: (problems: readonly Check[], world: World) => unknown,
  reactionMs = 0,
): Promise<void> {
  const script = async (world: World): Promise<void> => {
    const { clock, destination } = world
    destination.fault = incident.fault

    await clock.sleep(ONSET_MS - 1500)
    await incident.begin?.(world)
    await clock.sleep(ONSET_MS + incident.lookAfter * 1000 - clock.nowMs())
    if (incident.waitsForBackoff) {
      await untilBackoff(lab, world)
    }

    await react(await readStatusProblems(world), world)
  }
  const seconds = incident.lookAfter + reactionMs / 1000
  await simulate(lab, { ...parseScenario(incident.scenario), ...incident.changes, seconds }, { passMs, script })
}

async function untilBackoff(lab: Lab, { executor, clock }: World): Promise<void> {
  const store = lab.product.createOutboxStore(executor, { schema: 'outbox' })
  for (let second = 0; second < 60 && (await store.backlog()).every(({ paused }) => paused === null); second++) {
    await clock.sleep(1000)
  }
}
