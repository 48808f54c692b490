import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { FIGURES, findLatenciesMs, formatTiming } from '../../../scripts/account-check/checks/timings.js'
import { summarize } from '../../../scripts/account-check/statistics.js'

const countDownFrom = (length: number) => Array.from({ length }, (_, index) => length - index)

describe('summarize', () => {
  it.each([
    ['one sample', [7], 7, 7],
    ['an odd number of samples that sort differently as text', [100, 9, 20], 20, 100],
    ['an even number of samples', [4, 1, 10, 2], 3, 10],
    ['1 to 100', countDownFrom(100), 50.5, 99],
    ['1 to 300', countDownFrom(300), 150.5, 297],
  ])('returns the median and p99 of %s', (_, samples, medianMs, p99Ms) => {
    expect(summarize(samples)).toEqual({ count: samples.length, medianMs, p99Ms })
  })

  it('throws if there are no samples', () => {
    expect(() => summarize([])).toThrow('no samples')
  })
})

describe('findLatenciesMs', () => {
  const transactions = [
    { eventIds: ['id-a'], startedAtMs: 900, committedAtMs: 1000 },
    { eventIds: ['id-b'], startedAtMs: 1900, committedAtMs: 2000 },
  ]

  it("measures from each commit to the event's earliest copy", () => {
    const messages = [
      { body: 'id-b', sentAtMs: 2500 },
      { body: 'another event', sentAtMs: 0 },
      { body: 'id-a', sentAtMs: 1046 },
      { body: 'id-b', sentAtMs: 2064 },
    ]

    expect(findLatenciesMs(transactions, messages)).toEqual([46, 64])
  })

  it('returns nothing while an event is missing', () => {
    expect(findLatenciesMs(transactions, [{ body: 'id-a', sentAtMs: 1046 }])).toBeUndefined()
  })
})

describe("the account check's timings", () => {
  it("are printed beside the manual's figures", () => {
    expect(formatTiming(FIGURES.slowStream, [30, 50.4, 200])).toBe(
      'Commit to queue at 1 event per second: median 50 ms (manual: 46 ms), p99 200 ms (manual: 144 ms), 3 samples',
    )
  })

  it('quote the current manual', () => {
    const manual = readFileSync('docs/reference/performance.md', 'utf8')
    const { slowStream, fastStream, smallStatement, paddedStatement, begin, commit, write, consume } = FIGURES
    const transactionMs = begin.medianMs + smallStatement.medianMs + paddedStatement.medianMs + commit.medianMs

    expect(manual).toContain(`| Median | ${slowStream.medianMs} ms | ${fastStream.medianMs} ms |`)
    expect(manual).toContain(`| p99 | ${slowStream.p99Ms} ms | ${fastStream.p99Ms} ms |`)
    expect(manual).toContain(`1,200 bytes | ${smallStatement.medianMs} ms |`)
    expect(manual).toContain(`2,000 bytes | ${paddedStatement.medianMs} ms |`)
    expect(manual).toContain(`| Beginning a transaction | ${begin.medianMs} ms |`)
    expect(manual).toContain(`| Committing | ${commit.medianMs} ms |`)
    expect(write.medianMs).toBe(transactionMs)
    expect(consume.medianMs).toBe(transactionMs)
  })
})
