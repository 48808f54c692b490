import type { Random } from '../../../src/platform/clock.js'
import { createChaosRandom } from '../chaos/random.js'

/** Returns an independent generator for one part of a run so that changing one part doesn't affect the others. */
export function seeded(seed: number, part: string): Random {
  const random = createChaosRandom(seed, part)
  return {
    next: () => random.next(),
    uuid: () => 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', () => random.integer(0, 15).toString(16)),
  }
}
