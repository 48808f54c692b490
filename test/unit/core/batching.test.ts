import { describe, expect, it } from 'vitest'
import { Batch } from '../../../src/core/relay/batching.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

function fits(...sizes: readonly number[]): boolean[] {
  const batch = new Batch({ maxEntries: 3, maxBytes: 100 })
  return sizes.map((bytes) => batch.add(outboundEvent(), { eventId: '', bytes, entry: null }))
}

describe('a batch of messages for one publish request', () => {
  it('accepts no more than maxEntries messages', () => {
    expect(fits(1, 1, 1, 1)).toEqual([true, true, true, false])
  })

  it('does not accept a message that would take its total size over maxBytes', () => {
    expect(fits(60, 40, 1)).toEqual([true, true, false])
  })

  it('does not combine an oversized message with others', () => {
    expect(fits(500, 1)).toEqual([true, false])
    expect(fits(1, 500)).toEqual([true, false])
  })
})
