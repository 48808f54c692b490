import { randomUUID } from 'node:crypto'
import { afterAll, expect, test } from 'vitest'
import { type ActionIntent, isPauseIntent } from '../../src/operations/actions/catalog.js'
import type { Check } from '../../src/operations/format/checks.js'
import { commandLine } from '../../src/operations/format/command-line.js'
import { applyAction } from '../../src/store/actions/actions.js'
import { setPaused } from '../../src/store/actions/pause.js'
import { incidents } from '../rigs/simulator/incidents.js'
import { openLab } from '../rigs/simulator/lab.js'
import { lookAtIncident, passMs, readStatusProblems } from '../rigs/simulator/look-at-incident.js'
import { ONSET_MS, parseScenario } from '../rigs/simulator/scenario.js'
import { simulate, type World } from '../rigs/simulator/simulate.js'
import { engine, prepareDatabaseUrl } from '../support/database/engine.js'

const lab = await openLab(engine, await prepareDatabaseUrl('incidents'))
afterAll(() => lab.database.close())

const RATE_WINDOW_MS = 10_000

function runCommand({ executor }: World, intent: ActionIntent): Promise<unknown> {
  const audit = { actor: 'test', reason: 'test', request: randomUUID() }
  return isPauseIntent(intent)
    ? setPaused(executor, 'outbox', { ...audit, action: intent.action, destination: intent.filter.destination })
    : applyAction(executor, 'outbox', { ...audit, ...intent, maxRows: 1000 })
}

const countRecentlyAccepted = ({ service, clock }: World): number =>
  [...service.events.values()].filter(
    ({ acceptedMs }) => acceptedMs <= clock.nowMs() && acceptedMs > clock.nowMs() - RATE_WINDOW_MS,
  ).length

test.each(incidents.map((incident) => [incident.name, incident] as const))(
  'outbox status identifies the cause and suggests a working fix when %s',
  async (_, incident) => {
    const { faster } = incident
    const helpsWithinMs = faster === undefined ? 8000 : passMs + RATE_WINDOW_MS
    const followAdvice = async (problems: readonly Check[], world: World) => {
      const output = problems.flatMap(({ lines = [] }) => lines).join('\n')
      expect(problems, output).toHaveLength(1)
      expect([incident.cause].flat(), output).toContain(problems[0]?.diagnostic?.cause)
      expect(output).toMatch(incident.evidence)
      expect(output).toMatch(incident.advice)
      expect(incident.excluded?.exec(output) ?? null).toBeNull()

      const before = countRecentlyAccepted(world)
      await incident.follow?.(world, incident.advice.exec(output)!)

      // A request that started before the repair may still fail.
      await world.clock.sleep(500)
      const printedActions = problems[0]!.diagnostic!.actions.filter((intent) => output.includes(commandLine(intent)))
      for (const intent of printedActions) {
        await runCommand(world, intent)
      }
      await incident.finish?.(world)
      await world.clock.sleep(helpsWithinMs)

      if (faster !== undefined) {
        expect(countRecentlyAccepted(world)).toBeGreaterThan(faster * before)
      } else {
        expect(await readStatusProblems(world)).toEqual([])
      }
    }
    await lookAtIncident(lab, incident, followAdvice, helpsWithinMs)
  },
)

test.each([
  ['a period of steady traffic', 'none/backlog0/rate=4/keys=5/seconds=5'],
  ['a burst that reaches the request concurrency limit', 'none/backlog60/latency=400/rate=0/seconds=5'],
  ['a one-second outage', '503/outage1/backlog=3/rate=0/seconds=5'],
])('outbox status reports no problems after %s', async (_, name) => {
  const script = async (world: World) => {
    await world.clock.sleep(ONSET_MS)
    for (let check = 0; check < 2; check++) {
      await world.clock.sleep(3000)
      expect(await readStatusProblems(world)).toEqual([])
    }
  }
  await simulate(lab, parseScenario(name), { passMs, script })
})
