import * as fc from 'fast-check'
import { beforeEach, describe, expect, it } from 'vitest'
import { coversPattern } from '../../../src/core/model/route.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

// Warnings about routes rely on coversPattern to predict what the database does with an event.

const rig = await startQueueRig('route_patterns')
const DESTINATIONS = ['matched', 'other']

/** Includes LIKE's special characters, characters that a collation might equate, and surrogate pairs. */
const character = fc.constantFrom('a', 'A', 'á', ' ', '.', '%', '_', '\\', '?', '😀', '😁')
const symbol = fc.oneof(character, fc.constantFrom('a', '*', '?'))
const patterns = fc.string({ unit: symbol, minLength: 1, maxLength: 5 }).filter((pattern) => pattern !== '*')

/** Fills a pattern's wildcards with `unit`, and sometimes makes a mistake. Unrelated strings would rarely match. */
function resembling(pattern: string, unit: fc.Arbitrary<string>): fc.Arbitrary<string> {
  const text = fc.string({ unit, maxLength: 2 })
  const wildcards: Record<string, fc.Arbitrary<string>> = { '*': text, '?': unit }
  const parts = Array.from(pattern, (part) =>
    fc.oneof({ arbitrary: wildcards[part] ?? fc.constant(part), weight: 5 }, text),
  )
  return fc
    .tuple(...parts)
    .map((values) => values.join(''))
    .filter((value) => value.trim() !== '' && value !== '*')
}

const typesResembling = (pattern: string) =>
  fc.uniqueArray(resembling(pattern, character), { minLength: 1, maxLength: 6 })

/** Writes an event of each type, and returns the types that the database sends to the `matched` destination. */
async function findMatchedTypes(types: readonly string[]): Promise<string[]> {
  const ids: string[] = []
  for (const type of types) {
    ids.push(...(await rig.write(type)))
  }

  const rows = await rig.query(`SELECT event_id FROM outbox.queue WHERE destination = 'matched'`)
  const matchedIds = rows.map((row) => row.event_id)
  return types.filter((_, index) => matchedIds.includes(ids[index]))
}

beforeEach(() => rig.clear(DESTINATIONS, []))

describe('coversPattern', () => {
  it('matches the same event types as the database', async () => {
    const scenarios = patterns.chain((pattern) => fc.tuple(fc.constant(pattern), typesResembling(pattern)))

    await fc.assert(
      fc.property(scenarios, async ([pattern, types]) => {
        await rig.configure(DESTINATIONS, [
          { eventType: pattern, to: 'matched' },
          { eventType: '*', to: 'other' },
        ])

        expect(types.filter((type) => coversPattern(pattern, type))).toEqual(await findMatchedTypes(types))
      }),
    )
  })

  it('covers a later pattern only if the database never uses its route', async () => {
    const scenarios = patterns
      .chain((first) => fc.tuple(fc.constant(first), resembling(first, symbol)))
      .filter(([first, later]) => coversPattern(first, later))
      .chain(([first, later]) => fc.tuple(fc.constant(first), fc.constant(later), typesResembling(later)))

    await fc.assert(
      fc.property(scenarios, async ([first, later, types]) => {
        await rig.configure(DESTINATIONS, [
          { eventType: first, to: 'other' },
          { eventType: later, to: 'matched' },
          { eventType: '*', to: 'other' },
        ])

        expect(await findMatchedTypes(types)).toEqual([])
      }),
    )
  })
})
