import { describe, expect, it } from 'vitest'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import { KeyedBuffer } from '../../../src/core/relay/keyed-buffer.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

const buildEvent = (id: string, orderingKey: string | null = null, changes: Partial<OutboundEvent> = {}) =>
  outboundEvent({ id, orderingKey, ...changes })
const joinIds = (events: readonly { readonly id: string }[]) => events.map(({ id }) => id).join(' ')

/** Creates a buffer that contains these events. */
function createBuffer(...events: readonly OutboundEvent[]): KeyedBuffer {
  const buffer = new KeyedBuffer()
  for (const event of events) {
    buffer.add(event)
  }
  return buffer
}

describe('KeyedBuffer', () => {
  it('holds back each event until the previous event with the same key is delivered', () => {
    const [a1, a2, a3] = [buildEvent('a1', 'a'), buildEvent('a2', 'a'), buildEvent('a3', 'a')]
    const buffer = createBuffer(a1, buildEvent('x'), a2, buildEvent('b1', 'b'), a3)

    expect(joinIds(buffer.next(10))).toBe('a1 x b1')
    expect(buffer.hasReady).toBe(false)

    buffer.advanceKey(a1)
    expect(joinIds(buffer.next(10))).toBe('a2')

    buffer.advanceKey(a2)
    buffer.advanceKey(a3)
    expect(buffer.hasReady).toBe(true)
  })

  it("evictKey removes a key's waiting events without blocking events that are added later", () => {
    const first = buildEvent('a1', 'a')
    const buffer = createBuffer(first, buildEvent('a2', 'a'), buildEvent('a3', 'a'), buildEvent('x'))

    expect(joinIds(buffer.next(1))).toBe('a1')
    expect(joinIds(buffer.evictKey(first))).toBe('a2 a3')

    buffer.add(buildEvent('a4', 'a'))
    expect(joinIds(buffer.next(10))).toBe('x a4')
  })

  it('returns a previously rejected event in a separate batch', () => {
    const buffer = createBuffer(
      buildEvent('1'),
      buildEvent('2'),
      buildEvent('refused', null, { attempts: 1 }),
      buildEvent('3'),
      buildEvent('4'),
    )

    expect(joinIds(buffer.next(10))).toBe('1 2')
    expect(joinIds(buffer.next(10))).toBe('refused')
    expect(joinIds(buffer.next(10))).toBe('3 4')
  })

  it('returns an event in a separate batch if its payload must be fetched', () => {
    const large = { ...buildEvent('large'), payload: null } as unknown as OutboundEvent
    const buffer = createBuffer(large, buildEvent('5'))

    expect(joinIds(buffer.next(10))).toBe('large')
    expect(joinIds(buffer.next(10))).toBe('5')
  })

  it('putBack restores events to their original position', () => {
    const buffer = createBuffer(buildEvent('1'), buildEvent('2'), buildEvent('3'), buildEvent('4'))
    const [, second, third] = buffer.next(3)

    buffer.putBack([second!, third!])

    expect(joinIds(buffer.next(10))).toBe('2 3 4')
  })

  it('keeps an ordering key blocked by its in-flight event after clear()', () => {
    const inFlightEvent = buildEvent('a1', 'a')
    const buffer = createBuffer(
      inFlightEvent,
      buildEvent('a2', 'a'),
      buildEvent('b1', 'b'),
      buildEvent('b2', 'b'),
      buildEvent('x'),
    )

    expect(joinIds(buffer.next(1))).toBe('a1')
    expect(joinIds(buffer.clear()).split(' ').sort().join(' ')).toBe('a2 b1 b2 x')

    buffer.add(buildEvent('a3', 'a'))
    expect(buffer.hasReady).toBe(false)

    buffer.advanceKey(inFlightEvent)
    expect(joinIds(buffer.next(10))).toBe('a3')
  })
})
