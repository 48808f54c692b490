import { randomUUID } from 'node:crypto'
import { afterAll, expect, inject, test } from 'vitest'
import type { SqlDatabase } from '../../src/core/ports/index.js'
import { type ActionIntent, isPauseIntent } from '../../src/operations/actions/catalogue.js'
import { readDeliveryState } from '../../src/operations/diagnostics/delivery-state.js'
import { type Check, checkDeliveries } from '../../src/operations/format/checks.js'
import { commandLine } from '../../src/operations/format/command-line.js'
import { applyAction } from '../../src/store/queue/actions.js'
import { setPaused } from '../../src/store/queue/pause.js'
import { incidents } from '../rigs/simulator/incidents.js'
import { openLab } from '../rigs/simulator/lab.js'
import { ONSET_MS, parseScenario } from '../rigs/simulator/scenario.js'
import { simulate, type World } from '../rigs/simulator/simulate.js'
import { freshDatabase } from '../support/database/postgres.js'

const mysqlUrl = inject('mysqlUrl') as string | undefined
const lab = await (mysqlUrl === undefined
  ? openLab('postgres', (await freshDatabase('incidents')).url())
  : openLab('mysql', mysqlUrl))
afterAll(() => lab.database.close())

/** A pass records its measurements when it ends, and a change of settings applies from the next one. */
const passMs = 9000
const RATE_WINDOW_MS = 10_000

async function problemsOf({ executor }: World): Promise<readonly Check[]> {
  const state = await readDeliveryState(executor as unknown as SqlDatabase, 'outbox')
  // The transactions of other tests run in real time, and so look years old.
  return checkDeliveries({ ...state, alarmAgeSeconds: 5, horizonHolders: [] }, 'outbox').filter(({ ok }) => !ok)
}

async function untilBackoff({ executor, clock }: World): Promise<void> {
  const store = lab.product.createOutboxStore(executor, { schema: 'outbox' })
  for (let second = 0; second < 60 && (await store.backlog()).every(({ paused }) => paused === null); second++) {
    await clock.sleep(1000)
  }
}

function runCommand({ executor }: World, intent: ActionIntent): Promise<unknown> {
  const audit = { actor: 'test', reason: 'test', request: randomUUID() }
  return isPauseIntent(intent)
    ? setPaused(executor, 'outbox', { ...audit, action: intent.action, destination: intent.filter.destination })
    : applyAction(executor, 'outbox', { ...audit, ...intent, maxRows: 1000 })
}

const acceptedLately = ({ service, clock }: World): number =>
  [...service.events.values()].filter(
    ({ acceptedMs }) => acceptedMs <= clock.nowMs() && acceptedMs > clock.nowMs() - RATE_WINDOW_MS,
  ).length

test.each(incidents.map((incident) => [incident.name, incident] as const))(
  'status diagnoses %s, and its advice helps',
  async (_, incident) => {
    const { lookAfter, faster } = incident
    const helpsWithinMs = faster === undefined ? 8000 : passMs + RATE_WINDOW_MS
    const script = async (world: World) => {
      const { clock, destination } = world
      destination.fault = incident.fault
      await clock.sleep(ONSET_MS - 1500)
      await incident.begin?.(world)
      await clock.sleep(ONSET_MS + lookAfter * 1000 - clock.nowMs())
      if (incident.waitsForBackoff) await untilBackoff(world)

      const problems = await problemsOf(world)
      const output = problems.flatMap(({ lines = [] }) => lines).join('\n')
      expect(problems, output).toHaveLength(1)
      expect([incident.cause].flat(), output).toContain(problems[0]?.diagnostic?.cause)
      expect(output).toMatch(incident.evidence)
      expect(output).toMatch(incident.advice)
      expect(incident.excluded?.exec(output) ?? null).toBeNull()

      const before = acceptedLately(world)
      await incident.follow?.(world, incident.advice.exec(output)!)
      // A request that began before the repair may still fail.
      await clock.sleep(500)
      const printed = problems[0]!.diagnostic!.actions.filter((intent) => output.includes(commandLine(intent)))
      for (const intent of printed) await runCommand(world, intent)
      await clock.sleep(helpsWithinMs)

      if (faster !== undefined) expect(acceptedLately(world)).toBeGreaterThan(faster * before)
      else expect(await problemsOf(world)).toEqual([])
    }
    const seconds = lookAfter + helpsWithinMs / 1000
    await simulate(lab, { ...parseScenario(incident.scenario), ...incident.changes, seconds }, { passMs, script })
  },
)

test.each([
  ['steady traffic', 'none/backlog0/rate=4/keys=5/seconds=5'],
  ['a burst that fills the slots', 'none/backlog60/latency=400/rate=0/seconds=5'],
  ['an outage of a moment', '503/outage1/backlog=3/rate=0/seconds=5'],
])('a healthy outbox gets no advice during %s', async (_, name) => {
  const script = async (world: World) => {
    await world.clock.sleep(ONSET_MS)
    for (let look = 0; look < 2; look++) {
      await world.clock.sleep(3000)
      expect(await problemsOf(world)).toEqual([])
    }
  }
  await simulate(lab, parseScenario(name), { passMs, script })
})
