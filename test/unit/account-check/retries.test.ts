import { describe, expect, it } from 'vitest'
import { checkQuickRetries } from '../../../scripts/account-check/checks/retries.js'

/** Returns what the check noted for deliveries at these times, by their receive count. */
function noteDifferences(secondsByReceive: Record<number, number>) {
  const deliveries = Object.entries(secondsByReceive).map(([count, receivedAtSeconds]) => ({
    batch: count,
    label: 'retried',
    receiveCount: Number(count),
    receivedAtSeconds,
    handlingMs: 80,
  }))
  const notes: string[] = []
  checkQuickRetries(deliveries, ({ seen }) => notes.push(seen))
  return notes
}

describe('checkQuickRetries', () => {
  it('notes nothing if the retries come after about 2 and 10 seconds', () => {
    expect(noteDifferences({ 1: 0, 2: 3, 3: 14 })).toEqual([])
  })

  it('only notes a late retry that comes before the visibility timeout', () => {
    expect(noteDifferences({ 1: 0, 2: 25, 3: 36 })).toEqual(['after 25.0 s'])
  })

  it("only notes a wait after a receive that didn't reach the handler", () => {
    expect(noteDifferences({ 1: 0, 3: 62, 4: 92 })).toContain('the handler saw only receives 1, 3, 4')
  })

  it.each([
    ['the first retry', { 1: 0, 2: 58, 3: 68 }],
    ['the second retry', { 1: 0, 2: 2, 3: 62 }],
  ])('throws if %s waits for the visibility timeout', (_, secondsByReceive) => {
    expect(() => noteDifferences(secondsByReceive)).toThrow('waited for the visibility timeout')
  })
})
