import { SimulatedClock } from './clock.js'
import { SimulatedExecutor } from './database.js'
import { SimulatedDestination } from './destination.js'
import { defaultSettings, DESTINATION, Fleet } from './fleet.js'
import type { Lab } from './lab.js'
import { seeded } from './random.js'
import type { Scenario } from './scenario.js'
import { SimulatedService } from './service.js'

/** The parts of a simulation. A script acts on them while it runs, and they hold its records afterwards. */
export interface World {
  readonly scenario: Scenario
  readonly clock: SimulatedClock
  /** Supports every `src/store` function that doesn't open a transaction, such as operator actions. */
  readonly executor: SimulatedExecutor
  readonly service: SimulatedService
  readonly destination: SimulatedDestination
  readonly fleet: Fleet
}

export interface Run extends World {
  /** When the relays were told to stop. */
  readonly endedMs: number
}

export interface SimulationOptions {
  /** The same seed gives the same run. The default is 1. */
  readonly seed?: number
  /** The length of a relay pass. Defaults to the production value. */
  readonly passMs?: number
  /** The relays' settings from their first pass on. */
  readonly settings?: Fleet['settings']
  /** Runs concurrently with the scenario, and the run waits for both. It must only await parts of the world. */
  readonly script?: (world: World) => Promise<unknown>
}

/** Runs the real relay passes over the real SQL, between a scripted service and a scripted destination. */
export async function simulate(lab: Lab, scenario: Scenario, options: SimulationOptions = {}): Promise<Run> {
  const { seed = 1, passMs, settings = defaultSettings, script } = options
  const relays = Array.from({ length: scenario.relays }, (_, index) => ({
    name: `relay ${index + 1}`,
    product: lab.product,
  }))

  const clock = new SimulatedClock()
  const executor = new SimulatedExecutor(lab.database, clock, scenario.db)
  const service = new SimulatedService(scenario, executor, clock, seeded(seed, 'service'))
  const destination = new SimulatedDestination(scenario, service.events, clock, seeded(seed, 'destination'))

  const fleet = new Fleet(relays, { scenario, seed, clock, executor, destination })
  fleet.passMs = passMs ?? fleet.passMs
  fleet.settings = settings
  const world = { scenario, clock, executor, service, destination, fleet }
  service.onCommit = () => fleet.ring()

  const play = async (): Promise<Run> => {
    await lab.product.configure(executor, 'outbox', {
      destinations: [DESTINATION],
      routes: [{ eventType: '*', to: DESTINATION }],
    })

    fleet.start()
    await Promise.all([service.run(), script?.(world)])
    const endedMs = clock.nowMs()
    await fleet.stop()
    return { ...world, endedMs }
  }

  await lab.database.reset(seeded(seed, 'database').next())
  return clock.run(play())
}
