import { readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { interleave, type Result, type SuiteContext } from '../suite.js'

export const THIS_BUILD = fileURLToPath(new URL('../../..', import.meta.url))
/** A change may make an interface this much slower. */
const MAX_SLOWDOWN = 1.1

/** Does some work, and returns its CPU time in milliseconds. */
export type Sample = () => Promise<number>

export interface Case {
  readonly measure: string
  /** How many samples each side takes per round. Short samples need more. */
  readonly samplesPerRound: number
  readonly warmUpSamples: number
  /** Prepares to sample the build in a folder. */
  ours(build: string): Promise<Sample> | Sample
  /** The same job without this package. */
  readonly plain: { readonly name: string; readonly sample: Sample }
}

/** Runs cases in alternating samples so that background load affects both sides equally. */
export class Comparisons {
  readonly results: Result[] = []
  readonly otherBuild: string | undefined
  readonly #context: SuiteContext

  constructor(context: SuiteContext) {
    this.#context = context
    this.otherBuild = context.against === undefined ? undefined : path.resolve(context.against)
  }

  isSelected(measure: string): boolean {
    return this.#context.match?.test(measure) ?? true
  }

  async run(testCase: Case): Promise<void> {
    const { measure, samplesPerRound, warmUpSamples, plain } = testCase
    if (!this.isSelected(measure)) {
      return
    }

    const { otherBuild } = this
    const sides = {
      ours: await testCase.ours(THIS_BUILD),
      baseline: otherBuild === undefined ? plain.sample : await testCase.ours(otherBuild),
    }
    for (let count = 0; count < warmUpSamples; count++) {
      await sides.ours()
      await sides.baseline()
    }

    const rounds = this.#context.rounds * samplesPerRound
    const { ours, baseline } = await interleave({ ...this.#context, rounds, say: () => undefined }, sides)
    this.#context.say(`${measure}: ${(ours / baseline).toFixed(2)}`)
    this.results.push({
      measure,
      unit: 'ms',
      value: ours,
      baseline: { name: otherBuild === undefined ? plain.name : 'the other build', value: baseline },
      target: otherBuild === undefined ? undefined : { atMost: MAX_SLOWDOWN },
    })
  }
}

/** Returns the URL of a build's ES module for an entry point such as `pg`. */
export function resolveEntryPoint(build: string, name: string): string {
  const manifest = JSON.parse(readFileSync(path.join(build, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<string, { readonly import: { readonly default: string } }>>
  }
  return pathToFileURL(path.join(build, manifest.exports[`./${name}`]!.import.default)).href
}

export const resolveCli = (build: string): string => path.join(build, 'dist/esm/bin/outbox.js')
