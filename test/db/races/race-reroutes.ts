// Reroutes whole keys while a service writes to them. ADR 59 promises that their events reach the target in order.
import { setTimeout as pause } from 'node:timers/promises'
import { REROUTE_TARGET } from './race-record.js'
import { tolerateOutage } from './race-operators.js'
import type { Workload } from './race-services.js'
import type { Race } from './race.js'

const KINDS = [
  { name: 'with a source', type: 'One', filter: { destination: 'a' } },
  { name: 'without a source', type: 'One', filter: {} },
  { name: 'during another reroute', type: 'Stranded', filter: {} },
] as const

/** Each kind has multiple keys because a killed relay blocks a key until its lease expires. */
const KEYS = [1, 2, 3].flatMap((number) => KINDS.map((kind) => ({ ...kind, orderingKey: `${kind.name} ${number}` })))

export const reroutedWorkload: Workload = (random) => {
  const { type, orderingKey } = KEYS[Math.floor(random() * KEYS.length)]!
  return { type, keys: [orderingKey, orderingKey, orderingKey] }
}

/** Reroutes one key after another until the race is over. */
export async function rerouteKeys(race: Race): Promise<void> {
  const reroute = (filter: object, maxRows: number) =>
    tolerateOutage(race, race.rig.act('reroute', filter, { maxRows }))
  for (let turn = 0; !race.isOver; turn++) {
    const { name, type, filter, orderingKey } = KEYS[turn % KEYS.length]!
    const [, moved] = await Promise.all([
      // This can move the key's first event to a queue that the other reroute hasn't locked.
      type === 'Stranded' && race.isUnderLoad
        ? reroute({ orderingKey, destination: 'idle', to: 'aside' }, 1)
        : Promise.resolve(0),
      reroute({ ...filter, orderingKey, to: REROUTE_TARGET }, race.injects(0.3) ? 2 : 100),
    ])
    race.count(`rerouted ${name}`, moved ?? 0)
    await pause(race.random() * 40)
  }
}
