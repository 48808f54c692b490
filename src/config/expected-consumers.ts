import { z } from 'zod'
import type { ExpectedConsumers } from '../core/model/expected-consumers.js'
import { CANARY_EVENT_TYPE } from '../core/relay/canary.js'

/** The consumers share the time of one monitor run, and each adds an alarm to the outbox's stack. */
export const MAX_CONSUMERS = 20
export const MAX_EVENT_TYPE_BYTES = 255
/** The declaration is stored in one row, which the Data API limits to 64 KB. The rest is for the consumers' names. */
export const MAX_STORED_TYPE_BYTES = 56_000
/** Each event type is stored as a JSON object with the time from which it's checked. */
export const STORED_BYTES_PER_TYPE = 38

export const DEFAULT_MISSED_AFTER_SECONDS = 7200
export const MAX_MISSED_AFTER_SECONDS = 604_800
/** How long missed events should stay replayable after the alarm fires. It covers a weekend. */
export const MIN_REPLAY_SECONDS = 172_800

/** The names that `createInbox` accepts. All of them are valid in a CloudWatch dimension and an alarm name. */
export const consumerName = z
  .string()
  .regex(/^[\w.:/-]{1,100}$/, 'must be 1 to 100 letters, digits or the characters _ . : / -, as in createInbox')

export const exactEventType = z
  .string()
  .min(1)
  .regex(/^[^*?]*$/, 'must be an exact event type, without the wildcards * and ?')
  .refine(
    (type) => Buffer.byteLength(type) <= MAX_EVENT_TYPE_BYTES,
    `must be at most ${MAX_EVENT_TYPE_BYTES} bytes long`,
  )
  .refine((type) => type !== CANARY_EVENT_TYPE, `must not be ${CANARY_EVENT_TYPE}, because consumers don't record it`)

/** Zod silently drops this key from a record, which would leave the consumer unchecked. */
function rejectPrototypeKey(value: unknown, context: z.RefinementCtx): unknown {
  if (typeof value === 'object' && value !== null && Object.hasOwn(value, '__proto__')) {
    context.addIssue({ code: 'custom', message: 'must not contain a consumer named __proto__' })
  }
  return value
}

function checkSize(consumers: ExpectedConsumers['consumers'], context: z.RefinementCtx): void {
  const count = Object.keys(consumers).length
  if (count > MAX_CONSUMERS) {
    context.addIssue({ code: 'custom', message: `must contain at most ${MAX_CONSUMERS} consumers, not ${count}` })
  }

  const types = Object.values(consumers).flat()
  const storedBytes = Buffer.byteLength(JSON.stringify(types)) + types.length * STORED_BYTES_PER_TYPE
  if (storedBytes > MAX_STORED_TYPE_BYTES) {
    const message =
      `must list fewer event types. These ${types.length} take ${storedBytes} bytes in the database, ` +
      `and the limit is ${MAX_STORED_TYPE_BYTES}`
    context.addIssue({ code: 'custom', message })
  }
}

const eventTypes = z.array(exactEventType).min(1, 'must list at least one event type')

export const consumersSchema: z.ZodType<ExpectedConsumers['consumers']> = z.preprocess(
  rejectPrototypeKey,
  z.record(consumerName, eventTypes).superRefine(checkSize),
)

export const missedAfterSecondsSchema = z.number().int().min(1).max(MAX_MISSED_AFTER_SECONDS)

interface DeclaredConsumers {
  readonly consumers?: ExpectedConsumers['consumers'] | undefined
  readonly missedAfterSeconds?: number | undefined
}

/** Returns the declaration in a parsed file's `alarms`, or null if it declares no consumers. */
export function resolveExpectedConsumers(alarms: DeclaredConsumers = {}): ExpectedConsumers | null {
  const { consumers = {}, missedAfterSeconds = DEFAULT_MISSED_AFTER_SECONDS } = alarms
  return Object.keys(consumers).length === 0 ? null : { consumers, afterSeconds: missedAfterSeconds }
}
