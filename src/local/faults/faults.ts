import type { Decision, Decisions, Entry } from '../protocol/entry-codec.js'
import type { ServiceFault, ServiceName } from '../protocol/service-call.js'
import { type Fault, type FaultReport, type FaultRule, type FaultSetting, ENTRY_FAULTS, faultsSchema } from './rules.js'

/** The parts of a request that fault rules match against. */
export interface FaultSubject {
  readonly service: ServiceName
  readonly operation: string
  readonly entries: readonly Entry[]
  /**
   * How many messages the operation carries. Entry faults need at least one, and `entry-missing` only applies to
   * batches.
   */
  readonly takes: 'none' | 'single' | 'batch'
}

/** The faults to apply to one request. */
export interface FaultPlan {
  /** The delay to add before handling the request. */
  readonly latencyMs: number
  /** If set, the request isn't processed. The caller gets this error or a connection reset. */
  readonly refusal: ServiceFault | 'reset' | undefined
  readonly decisions: Decisions
  /** Whether to process the request but drop its response. */
  readonly dropReply: boolean
}

interface ActiveRule {
  readonly rule: FaultRule
  readonly random: () => number
  hits: number
  /** When the database finishes resuming, for a `resuming` rule. */
  awakeAtMs: number | undefined
}

const THROTTLES: Readonly<Record<ServiceName, { readonly name: string; readonly status: number }>> = {
  sqs: { name: 'RequestThrottled', status: 403 },
  sns: { name: 'Throttled', status: 429 },
  events: { name: 'ThrottlingException', status: 400 },
  'rds-data': { name: 'ThrottlingException', status: 400 },
  secretsmanager: { name: 'ThrottlingException', status: 400 },
  sts: { name: 'Throttling', status: 400 },
  lambda: { name: 'TooManyRequestsException', status: 429 },
  scheduler: { name: 'ThrottlingException', status: 429 },
}

/** The rules that make a local stack's emulated services fail or respond slowly. */
export class Faults {
  #seed = 1
  #rules: readonly ActiveRule[] = []
  readonly #resourceOf: (destination: string) => string
  readonly #nowMs: () => number

  /** `resourceOf` maps a destination name to its queue, topic or bus, and returns other names unchanged. @hidden */
  constructor(
    resourceOf: (destination: string) => string = (name) => name,
    nowMs: () => number = () => performance.now(),
  ) {
    this.#resourceOf = resourceOf
    this.#nowMs = nowMs
  }

  /**
   * Replaces all rules, and resets their hit counts and random generators.
   *
   * @throws ZodError if a rule is not valid.
   * @example
   * faults.set({ seed: 7, rules: [{ service: 'sqs', rate: 0.3, fault: { kind: 'throttle' } }] })
   */
  set(setting: FaultSetting): void {
    const { seed, rules } = faultsSchema.parse(setting)
    this.#seed = seed
    // Use one random generator per rule so that rules don't affect each other.
    this.#rules = rules.map((rule, index) => ({
      rule,
      random: seededRandom(seed + index * 7919),
      hits: 0,
      awakeAtMs: undefined,
    }))
  }

  /** Returns the active rules with their hit counts. */
  get(): FaultReport {
    return { seed: this.#seed, rules: this.#rules.map(({ rule, hits }) => ({ ...rule, hits })) }
  }

  /** Removes all rules. */
  clear(): void {
    this.#rules = []
  }

  /**
   * Evaluates the rules for a request in order. Request-level faults are applied before entry-level faults.
   *
   * @hidden
   */
  plan(subject: FaultSubject): FaultPlan {
    const activeRules = this.#rules.filter(
      ({ rule }) => rule.service === subject.service && (rule.operation ?? subject.operation) === subject.operation,
    )

    let latencyMs = 0
    let dropReply = false
    for (const state of activeRules) {
      const { fault } = state.rule
      if (ENTRY_FAULTS.includes(fault.kind) || this.#findMatchingIndexes(state.rule, subject.entries).length === 0) {
        continue
      }
      if (fault.kind === 'resuming' ? !this.#isResuming(state, fault.seconds) : !tryTrigger(state)) {
        continue
      }

      if (fault.kind === 'latency') {
        latencyMs += fault.ms
      } else if (fault.kind === 'drop-reply') {
        dropReply = true
      } else {
        return { latencyMs, refusal: toRejection(fault, subject.service), decisions: new Map(), dropReply: false }
      }
    }

    return { latencyMs, refusal: undefined, decisions: this.#decide(activeRules, subject), dropReply }
  }

  #decide(activeRules: readonly ActiveRule[], subject: FaultSubject): Decisions {
    const decisions = new Map<number, Decision>()
    for (const state of activeRules) {
      const { fault } = state.rule
      const decision = toDecision(fault)
      if (decision === undefined || subject.takes === 'none') {
        continue
      }
      if (decision.kind === 'missing' && subject.takes === 'single') {
        continue
      }

      for (const index of this.#findMatchingIndexes(state.rule, subject.entries)) {
        if (!decisions.has(index) && tryTrigger(state)) {
          decisions.set(index, decision)
        }
      }
    }

    return decisions
  }

  #findMatchingIndexes(rule: FaultRule, entries: readonly Entry[]): readonly number[] {
    const resource = rule.destination === undefined ? undefined : this.#resourceOf(rule.destination)
    return entries.flatMap((entry, index) => {
      const isMatch = (resource ?? entry.resource) === entry.resource && entry.text.includes(rule.match ?? '')
      return isMatch ? [index] : []
    })
  }

  /**
   * Returns whether the database is still resuming. The first matching request starts the resume. The database pauses
   * `times` times (default 1).
   */
  #isResuming(state: ActiveRule, seconds: number): boolean {
    if (state.awakeAtMs === undefined) {
      if (!tryTrigger(state, state.rule.times ?? 1)) {
        return false
      }
      state.awakeAtMs = this.#nowMs() + seconds * 1000
    }
    if (this.#nowMs() < state.awakeAtMs) {
      return true
    }

    const canPauseAgain = state.hits < (state.rule.times ?? 1)
    if (canPauseAgain) {
      state.awakeAtMs = undefined
    }
    return false
  }
}

function tryTrigger(state: ActiveRule, times = state.rule.times ?? Infinity): boolean {
  if (state.hits >= times || state.random() >= state.rule.rate) {
    return false
  }
  state.hits += 1
  return true
}

function toRejection(fault: Fault, service: ServiceName): ServiceFault | 'reset' {
  if (fault.kind === 'error') {
    return {
      name: fault.name,
      status: fault.status,
      message: fault.message ?? 'This error was injected by a fault rule.',
    }
  }
  if (fault.kind === 'throttle') {
    return { ...THROTTLES[service], message: 'Rate exceeded' }
  }
  if (fault.kind === 'resuming') {
    const message =
      'The Aurora DB instance is resuming after being auto-paused. Please wait a few seconds and try again.'
    return { name: 'DatabaseResumingException', status: 400, message }
  }
  return 'reset'
}

function toDecision(fault: Fault): Decision | undefined {
  if (fault.kind === 'entry-error') {
    const { code, senderFault, message = 'This error was injected by a fault rule.' } = fault
    return { kind: 'error', code, senderFault, message }
  }
  if (fault.kind === 'entry-missing') {
    return { kind: 'missing' }
  }
  return fault.kind === 'swallow' ? { kind: 'swallow' } : undefined
}

/**
 * Generates numbers in [0, 1), and the same seed gives the same numbers. It uses mulberry32, whose 32 bits of state are
 * enough here.
 *
 * @example
 * const random = seededRandom(7)
 * random() < 0.3
 */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296
  }
}
