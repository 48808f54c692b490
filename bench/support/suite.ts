import type { RunTools } from '../../scripts/support/cleanup.js'
import { percentile } from '../../test/support/load/statistics.js'

export interface Baseline {
  readonly name: string
  readonly value: number
  /** Whether this is another product's rate, which is included in the chart. */
  readonly isPeer?: boolean
}

/** A measurement and its baseline from the same run. The target applies to their ratio. */
export interface Result {
  readonly measure: string
  readonly unit: string
  readonly value: number
  /** Without a baseline, a target applies to the value itself. */
  readonly baseline?: Baseline
  readonly target?: { readonly atLeast: number } | { readonly atMost: number } | undefined
  /** Whether missing the target fails the run. Don't set it for speed targets, which depend on the machine. */
  readonly isGuarantee?: boolean
}

export interface SuiteContext extends RunTools {
  readonly rounds: number
  /** Multiplies a default size by the `--scale` option. */
  readonly size: (full: number) => number
  /** The options that only the `interfaces` suite uses. */
  readonly against?: string | undefined
  readonly match?: RegExp | undefined
  readonly cache?: string | undefined
}

/** Each file in suites/ exports one of these as `suite`. */
export type Suite = (context: SuiteContext) => Promise<readonly Result[]>

/** Runs the contestants in turn for each round, starting with a different one each time. Returns the median of each. */
export async function interleave<Name extends string>(
  context: SuiteContext,
  contestants: Readonly<Record<Name, () => Promise<number>>>,
): Promise<Record<Name, number>> {
  const entries = (Object.keys(contestants) as Name[]).map((name) => ({ name, values: [] as number[] }))
  for (let round = 0; round < context.rounds; round++) {
    const first = round % entries.length
    for (const { name, values } of [...entries.slice(first), ...entries.slice(0, first)]) {
      values.push(await contestants[name]())
    }
  }

  for (const { name, values } of entries) {
    context.say(`${name}: ${values.map((value) => value.toFixed(1)).join(', ')}`)
  }
  return Object.fromEntries(entries.map(({ name, values }) => [name, percentile(values, 0.5)])) as Record<Name, number>
}

/** Runs `work`, which handles `count` items, and returns the items per second. */
export async function ratePerSecond(count: number, work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return (1000 * count) / (performance.now() - startMs)
}
