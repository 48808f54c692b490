import { z } from 'zod'
import { SERVICES } from '../protocol/service-call.js'

const fault = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('error'),
    name: z.string().min(1),
    status: z.number().int().min(400).max(599).default(400),
    message: z.string().optional(),
  }),
  z.strictObject({ kind: z.literal('throttle') }),
  z.strictObject({ kind: z.literal('latency'), ms: z.number().int().min(1).max(600_000) }),
  z.strictObject({ kind: z.literal('drop-reply') }),
  z.strictObject({ kind: z.literal('reset') }),
  z.strictObject({
    kind: z.literal('entry-error'),
    code: z.string().min(1),
    senderFault: z.boolean().default(false),
    message: z.string().optional(),
  }),
  z.strictObject({ kind: z.literal('entry-missing') }),
  z.strictObject({ kind: z.literal('swallow') }),
  z.strictObject({ kind: z.literal('resuming'), seconds: z.number().min(0.1).max(600) }),
])

export type Fault = z.infer<typeof fault>

/** Faults that affect individual messages instead of the whole request. */
export const ENTRY_FAULTS: readonly Fault['kind'][] = ['entry-error', 'entry-missing', 'swallow']

const rule = z
  .strictObject({
    service: z.enum(SERVICES),
    /** The operation's name in the API, such as `SendMessageBatch`. Without it, the rule matches all operations. */
    operation: z
      .string()
      .regex(/^[A-Z][A-Za-z]+$/, 'must be the name of an operation, e.g. "SendMessageBatch"')
      .optional(),
    /** The name of a destination, queue, topic or bus. Without it, the rule matches all of them. */
    destination: z.string().min(1).optional(),
    /** The probability of the fault, for each matching request or entry. */
    rate: z.number().gt(0).max(1).default(1),
    /** The number of hits after which the rule stops applying. By default there is no limit. */
    times: z.number().int().min(1).optional(),
    /** Text that the entry, or the SQL, must contain. */
    match: z.string().min(1).optional(),
    fault,
  })
  .superRefine(({ service, destination, fault: { kind } }, context) => {
    const addIssue = (path: string[], message: string) => context.addIssue({ code: 'custom', path, message })
    if (kind === 'resuming' && service !== 'rds-data') {
      addIssue(['fault', 'kind'], 'must not be "resuming" unless service is "rds-data"')
    }
    if (service === 'sqs' || service === 'sns' || service === 'events') {
      return
    }

    if (ENTRY_FAULTS.includes(kind)) {
      addIssue(
        ['fault', 'kind'],
        `must be one of error, throttle, latency, drop-reply, reset, resuming because ${service} does not support per-message faults`,
      )
    }
    if (destination !== undefined) {
      addIssue(['destination'], `must be omitted because ${service} has no destinations`)
    }
  })

/** The body of `PUT /_local/faults`. */
export const faultsSchema = z.strictObject({
  /** The random seed used to apply `rate`. */
  seed: z.number().int().min(0).max(4_294_967_295).default(1),
  rules: z.array(rule),
})

export type FaultRule = z.output<typeof rule>
/**
 * The faults to inject: a list of `rules` and an optional random `seed`. For the format, see docs/reference/local-stack.md.
 *
 * @hidden
 */
export type FaultSetting = z.input<typeof faultsSchema>
/**
 * The current `seed` and `rules`. Each rule also has `hits`, the number of times that it was triggered.
 *
 * @hidden
 */
export type FaultReport = {
  /** The random seed used to apply `rate`. */
  readonly seed: number
  /** The rules, with their hit counts. */
  readonly rules: readonly (FaultRule & { readonly hits: number })[]
}
