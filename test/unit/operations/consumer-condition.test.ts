import { expect, test } from 'vitest'
import { judgeConsumer } from '../../../src/operations/consumers/condition.js'

const NOW_MS = 1_000_000_000

test.each([
  {
    name: 'a quiet consumer with a long history has just received an event',
    examined: 86_400,
    waited: 1,
    recorded: 600,
    condition: 'ok',
  },
  {
    name: 'a quiet consumer has left an event for a minute',
    examined: 86_400,
    waited: 61,
    recorded: 600,
    condition: 'stalled',
  },
  { name: 'a busy consumer has stopped', examined: 20, waited: 20, recorded: 600, condition: 'stalled' },
  { name: 'a busy consumer is working through a burst', examined: 20, waited: 20, recorded: 1, condition: 'ok' },
])('the condition is $condition if $name', ({ examined, waited, recorded, condition }) => {
  const secondsAgo = (seconds: number) => NOW_MS - seconds * 1000
  const summary = {
    ...{ name: 'stock', isDeclared: true, failing: 0, gaveUp: 0, groups: [], hasMoreFailures: false },
    unhandled: 1,
    hasMoreUnhandled: true,
    unhandledSinceMs: secondsAgo(waited),
    examinedSinceMs: secondsAgo(examined),
    lastRecordMs: secondsAgo(recorded),
  }

  expect(judgeConsumer(summary, NOW_MS)).toBe(condition)
})
