// Runs checks in order and decides their results.
import type { Difference } from '../data-api/differences.js'
import { getFailureMessage } from '../support/failure.js'

const PROGRESS_INTERVAL_MS = 60_000
const INTERRUPTED = 'the command was interrupted'

/** Something that later probes can't run without. */
export type Prerequisite =
  | 'a deployed stack'
  | 'a working relay'
  | 'a working writer'
  | 'a working consumer'
  | 'a working rule'
  | 'a working subscription'
  | 'a permanent failure'
  | 'a dead letter'
  | 'a lone failure'
  | 'a blocked key'

export type NoteDifference = (difference: Difference) => void

/** One question about AWS. */
export interface Probe {
  readonly expected: string
  readonly requires?: Prerequisite
  readonly provides?: Prerequisite
  /**
   * Returns what it saw, or throws an error that says what it saw instead.
   *
   * @param noteDifference Records a wrong assumption that the product doesn't rely on, without failing the probe.
   */
  run(noteDifference: NoteDifference): Promise<string>
}

/** A check passes only if all of its probes pass. */
export interface Check {
  readonly name: string
  /** The estimated duration on AWS. */
  readonly minutes: number
  /** If a measurement's probe throws, its outcome is "Not measured", which doesn't fail the run. */
  readonly isMeasurement?: boolean
  readonly probes: readonly Probe[]
}

export type Outcome = 'Passed' | 'Failed' | 'Not run' | 'Not measured'

export interface Observation {
  readonly outcome: Outcome
  readonly expected: string
  readonly seen: string
}

export interface CheckResult {
  readonly name: string
  readonly outcome: Outcome
  readonly seconds: number
  readonly observations: readonly Observation[]
  readonly differences: readonly Difference[]
}

/** Runs checks and remembers which prerequisites they've provided. */
export class CheckRunner {
  readonly #signal: AbortSignal | undefined
  readonly #print: (line: string) => void
  readonly #provided = new Set<Prerequisite>()

  /** @param signal After it's aborted, the remaining probes aren't run. */
  constructor(print: (line: string) => void, signal?: AbortSignal) {
    this.#print = print
    this.#signal = signal
  }

  async run({ name, minutes, isMeasurement = false, probes }: Check): Promise<CheckResult> {
    const startedAt = Date.now()
    const getSeconds = (): number => Math.round((Date.now() - startedAt) / 1000)
    if (probes.some((probe) => this.#findObstacle(probe) === undefined)) {
      this.#print(`${name}: started, about ${minutes} min`)
    }
    const progress = setInterval(
      () => this.#print(`${name}: ${Math.round(getSeconds() / 60)} of about ${minutes} min`),
      PROGRESS_INTERVAL_MS,
    )

    const observations: Observation[] = []
    const differences: Difference[] = []
    for (const probe of probes) {
      const { outcome, seen } = await this.#observe(probe, (difference) => differences.push(difference))
      const isUnmeasured = isMeasurement && outcome === 'Failed'
      observations.push({ expected: probe.expected, outcome: isUnmeasured ? 'Not measured' : outcome, seen })
      if (isMeasurement && outcome === 'Passed') {
        this.#print(seen)
      }
    }
    clearInterval(progress)

    const outcome = combineOutcomes(observations)
    const seconds = getSeconds()
    this.#print(`${name}: ${outcome.toLowerCase()} (${seconds} s)`)
    return { name, outcome, seconds, observations, differences }
  }

  async #observe(probe: Probe, noteDifference: NoteDifference): Promise<Omit<Observation, 'expected'>> {
    const obstacle = this.#findObstacle(probe)
    if (obstacle !== undefined) {
      return { outcome: 'Not run', seen: obstacle }
    }

    try {
      const seen = await probe.run(noteDifference)
      if (probe.provides !== undefined) {
        this.#provided.add(probe.provides)
      }
      return { outcome: 'Passed', seen }
    } catch (error) {
      if (this.#signal?.aborted === true) {
        return { outcome: 'Not run', seen: INTERRUPTED }
      }
      return { outcome: 'Failed', seen: getFailureMessage(error) }
    }
  }

  /** Returns the reason why a probe can't run, if there is one. */
  #findObstacle({ requires }: Probe): string | undefined {
    if (this.#signal?.aborted === true) {
      return INTERRUPTED
    }
    return requires === undefined || this.#provided.has(requires) ? undefined : `this check requires ${requires}`
  }
}

function combineOutcomes(observations: readonly Observation[]): Outcome {
  const worstFirst = ['Failed', 'Not run', 'Not measured'] as const
  return worstFirst.find((worst) => observations.some(({ outcome }) => outcome === worst)) ?? 'Passed'
}

export const isSuccessful = ({ outcome }: CheckResult): boolean => outcome === 'Passed' || outcome === 'Not measured'
