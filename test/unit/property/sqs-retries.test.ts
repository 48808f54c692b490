// Follows one message through a model of SQS, with and without the `sqs` option.
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { NonRetryableError, OutboxError, sqsHandler } from '../../../src/client/drivers/sql.js'
import { buildRecord, createEmptyInbox, createFakeSqs, QUEUE_ARN } from '../../support/library/fake-sqs.js'

const MAX_ATTEMPTS = 25
const MAX_DELAY_SECONDS = 11 * 3600

/** Describes what happens during one attempt. A `crash` also stands for a throttled invocation. */
const attempts = fc.record({
  outcome: fc.oneof(
    { arbitrary: fc.constant('error'), weight: 30 },
    { arbitrary: fc.constantFrom('timeout', 'crash'), weight: 6 },
    { arbitrary: fc.constantFrom('success', 'permanent'), weight: 1 },
  ),
  sqs: fc.oneof(
    { arbitrary: fc.constant('healthy'), weight: 5 },
    { arbitrary: fc.constantFrom('denied', 'entry fails', 'response is lost'), weight: 1 },
  ),
  sharesBatch: fc.nat(7).map((value) => value === 7),
  instance: fc.nat(1),
  /** How much of the visibility timeout the handler uses. */
  workPercent: fc.nat(90),
})
const scenarios = fc.record({
  maxAttempts: fc.integer({ min: 1, max: MAX_ATTEMPTS }),
  visibilitySeconds: fc.oneof(fc.integer({ min: 1, max: 200 }), fc.integer({ min: 1, max: 12 * 3600 })),
  isFifo: fc.boolean(),
  plan: fc.array(attempts, { minLength: MAX_ATTEMPTS, maxLength: MAX_ATTEMPTS }),
})
type Scenario = typeof scenarios extends fc.Arbitrary<infer Value> ? Value : never

const ERRORS: Record<string, Error> = {
  error: new Error('down'),
  timeout: new OutboxError('HandlerTimedOut', 'too slow'),
  permanent: new NonRetryableError('invalid'),
}

/** Returns how the message left the queue, and when its last attempt started. */
async function simulate({ maxAttempts, visibilitySeconds, isFifo, plan }: Scenario, usesOption: boolean) {
  const arn = isFifo ? `${QUEUE_ARN}.fifo` : QUEUE_ARN
  const result = { isDeleted: false, hasCommitted: false, wasPermanent: false, lastAttemptMs: 0 }
  let step = plan[0]!
  let visibleAtMs = 0

  const sqs = createFakeSqs(maxAttempts, visibilitySeconds)
  sqs.changeMessageVisibilityBatch.mockImplementation(({ Entries: [entry] }) => {
    if (step.sqs === 'denied') {
      return Promise.reject(new Error('denied'))
    }
    if (step.sqs === 'entry fails') {
      return Promise.resolve({ Failed: [{ Id: entry!.Id, Code: 'InternalError' }] })
    }
    visibleAtMs = Date.now() + entry!.VisibilityTimeout * 1000
    return step.sqs === 'healthy' ? Promise.resolve({}) : Promise.reject(new Error('lost'))
  })

  function handle({ id }: { id: string }): Promise<void> {
    if (id === 'other') {
      return Promise.resolve()
    }
    vi.setSystemTime(Date.now() + visibilitySeconds * step.workPercent * 10)
    result.wasPermanent ||= step.outcome === 'permanent'
    result.hasCommitted ||= step.outcome === 'success'
    return step.outcome === 'success' ? Promise.resolve() : Promise.reject(ERRORS[step.outcome]!)
  }
  const options = { sqs: usesOption ? sqs : undefined, onFailure: () => undefined }
  const instances = [0, 1].map(() => sqsHandler(createEmptyInbox(), { A: handle }, options))

  for (let attempt = 1; attempt <= maxAttempts && !result.isDeleted; attempt++) {
    step = plan[attempt - 1]!
    vi.setSystemTime(visibleAtMs)
    result.lastAttemptMs = visibleAtMs
    visibleAtMs += visibilitySeconds * 1000
    if (step.outcome === 'crash') {
      continue
    }

    const batch = [buildRecord('a', { attempt, firstReceiveMs: 0, arn })]
    if (step.sharesBatch) {
      batch.unshift(buildRecord('other', { arn }))
    }
    const { batchItemFailures } = await instances[step.instance]!(batch)
    result.isDeleted = !batchItemFailures.some(({ itemIdentifier }) => itemIdentifier === 'a')
  }

  expect(sqs.send).not.toHaveBeenCalled()
  return { ...result, leftAtMs: visibleAtMs }
}

/** Returns how much earlier the retries may end, as documented in docs/reference/inbox.md. */
function computeAllowedLossMs({ maxAttempts, visibilitySeconds, isFifo, plan }: Scenario): number {
  const step = plan[maxAttempts - 2]
  const canMakeUpTime =
    step === undefined ||
    (step.outcome !== 'crash' &&
      ['healthy', 'response is lost'].includes(step.sqs) &&
      !(isFifo && step.sharesBatch) &&
      4 * visibilitySeconds <= MAX_DELAY_SECONDS)
  return canMakeUpTime ? 0 : Math.min(3, (maxAttempts - 1) / 4) * visibilitySeconds * 1000
}

beforeEach(() => {
  vi.useFakeTimers()
  vi.spyOn(console, 'warn').mockReturnValue()
})
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

it('the sqs option never loses a message or dead-letters it earlier than documented', async () => {
  await fc.assert(
    fc.property(scenarios, async (scenario) => {
      const baseline = await simulate(scenario, false)

      const actual = await simulate(scenario, true)

      expect(actual.isDeleted).toBe(actual.hasCommitted)
      if (actual.wasPermanent) {
        return
      }
      expect(actual.isDeleted).toBe(baseline.isDeleted)
      if (!actual.isDeleted) {
        const allowedLossMs = computeAllowedLossMs(scenario)
        expect(actual.lastAttemptMs).toBeGreaterThanOrEqual(baseline.lastAttemptMs - allowedLossMs)
        expect(actual.leftAtMs).toBeGreaterThanOrEqual(baseline.leftAtMs - allowedLossMs)
      }
    }),
    { numRuns: 300 },
  )
})
