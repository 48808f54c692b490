import { createWriteStream } from 'node:fs'
import { parseArgs } from 'node:util'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { engineNames } from './engine/sql.js'
import { scenarios, type ScenarioName } from './scenarios.js'

const runtimes = ['lambda', 'process', 'both'] as const

/** Each of these scenarios has its own destinations, faults and verdict, in a folder with the same name. */
const separateScenarios = {
  snapshot: { doc: 'late commits, replays, reroutes, a restore and a clock that steps back, under a held snapshot' },
  erasure: {
    doc: 'customers are erased during all faults: no dump may have them afterwards, and other events keep their order',
  },
} as const

type AnyScenario = ScenarioName | keyof typeof separateScenarios

export interface ChaosOptions<Scenario = ScenarioName> {
  /** Determines the writes and faults. 0 to 4,294,967,295. */
  readonly seed: number
  /** The duration of the writes and faults, excluding recovery. 1 to 86,400. */
  readonly seconds: number
  /** 1 to 64. */
  readonly relays: number
  /** 1 to 64. */
  readonly writers: number
  readonly scenario: Scenario
  readonly engine: EngineName
  /** Lambda relays use the Data API, and process relays use direct connections. */
  readonly runtime: (typeof runtimes)[number]
  /** `json` prints only the result object to stdout. */
  readonly output: 'json' | 'text'
  /** Receives the functions' logs and lifecycle events. */
  readonly logFile: string | undefined
}

const numbers = {
  seed: { min: 0, max: 4_294_967_295, default: undefined, doc: 'of writers and faults (default: a new one, printed)' },
  seconds: { min: 1, max: 86_400, default: 60, doc: 'of writing and faults; healing comes after them' },
  relays: { min: 1, max: 64, default: 4, doc: 'relay processes at a time, and as many again while passes overlap' },
  writers: { min: 1, max: 64, default: 12, doc: 'services that write at the same time' },
} as const

/**
 * Parses the arguments of `npm run rig -- chaos`. Returns undefined for `--help`.
 *
 * @param newSeed - the default seed
 * @throws Error with the option, its value and the allowed values.
 * @example
 * readChaosOptions(['--seed', '7', '--seconds', '20'], 1)
 */
export function readChaosOptions(args: readonly string[], newSeed: number): ChaosOptions<AnyScenario> | undefined {
  const string = { type: 'string' } as const
  const flag = { type: 'boolean' } as const
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: string,
      seconds: string,
      relays: string,
      writers: string,
      scenario: string,
      engine: string,
      runtime: string,
      log: string,
      json: flag,
      help: flag,
    },
  })
  if (values.help === true) {
    return undefined
  }

  const readNumber = (name: keyof typeof numbers): number => {
    return wholeNumber(name, values[name], numbers[name]) ?? numbers[name].default ?? newSeed
  }
  const scenario = oneOf(
    'scenario',
    values.scenario,
    Object.keys({ ...scenarios, ...separateScenarios }) as AnyScenario[],
  )
  const engine = oneOf('engine', values.engine, engineNames)
  const runtime = oneOf('runtime', values.runtime, runtimes)
  if (runtime === 'both' && readNumber('relays') === 1) {
    throw new Error('--relays is "1"; allowed with --runtime both: 2 or more')
  }

  return {
    seed: readNumber('seed'),
    seconds: readNumber('seconds'),
    relays: readNumber('relays'),
    writers: readNumber('writers'),
    scenario,
    engine,
    runtime,
    output: values.json === true ? 'json' : 'text',
    logFile: values.log,
  }
}

/** Parses an option that defaults to the first allowed value. */
export function oneOf<const Name extends string>(
  name: string,
  rawValue: string | undefined,
  allowed: readonly Name[],
): Name {
  const value = allowed.find((candidate) => candidate === (rawValue ?? allowed[0]))
  if (value === undefined) {
    throw new Error(`--${name} is "${rawValue}"; allowed: ${allowed.join(', ')}`)
  }
  return value
}

/** Reads the value of a numeric option, if it was given. */
export function wholeNumber(
  name: string,
  rawValue: string | undefined,
  { min, max }: { readonly min: number; readonly max: number },
): number | undefined {
  if (rawValue === undefined) {
    return undefined
  }
  const value = /^\d+$/.test(rawValue) ? Number(rawValue) : Number.NaN
  if (!(value >= min && value <= max)) {
    throw new Error(`--${name} is "${rawValue}"; allowed: a whole number from ${min} to ${max}`)
  }
  return value
}

export function usage(): string {
  const formatOption = (name: string, doc: string) => `  --${name.padEnd(12)} ${doc}`
  return [
    'npm run rig -- chaos [options]',
    ...Object.entries(numbers).map(([name, option]) =>
      formatOption(name, option.default === undefined ? option.doc : `${option.doc} (default ${option.default})`),
    ),
    formatOption('scenario', 'one of:'),
    ...Object.entries({ ...scenarios, ...separateScenarios }).map(
      ([name, { doc }]) => `      ${name.padEnd(13)} ${doc}`,
    ),
    formatOption('engine', 'postgres (default) or mysql, which runs the mysqld on the PATH'),
    formatOption('runtime', 'lambda (default), process (outbox run on direct connections) or both'),
    formatOption(
      'log',
      'a file for every line that the functions log, for what happened to them, and for failures of writers',
    ),
    formatOption('json', 'nothing but the result on stdout'),
  ].join('\n')
}

/** Returns a function that appends a timestamped line to the `--log` file, if there is one. */
export function openLog(path: string | undefined): (line: string) => void {
  const file = path === undefined ? undefined : createWriteStream(path)
  return (line) => void file?.write(`${new Date().toISOString()} ${line}\n`)
}
