// Compares a combination's templates and warnings with those of the previous release.
import { isDeepStrictEqual } from 'node:util'
import { type Combination, formatCombination } from './combinations.js'
import type { Synthesis } from './synthesis.js'

interface IntendedDifference {
  /** The last release with the old behavior. The entry has no effect after the next release, so delete it then. */
  readonly release: string
  readonly reason: string
  /** Matches `<app> <placement> <habit>`. */
  readonly combination: RegExp
  /** Matches `<stack>.Resources.<logical ID>.<key>...`. */
  readonly location: RegExp
}

/** Each entry also needs an upgrade step in the changelog. */
const intendedDifferences: readonly IntendedDifference[] = [
  {
    release: '11456cb8',
    reason: "The first command in a consumer's alarms is outbox status.",
    combination: /^/,
    location: /\.Resources\.\w*(ConsumerLag|ConsumerFailing|DeadLetters)Alarm\w+\.Properties\.AlarmDescription/,
  },
  {
    release: '11456cb8',
    reason: "A variable tells sqsHandler which attempt is a message's last.",
    combination: /^/,
    location: /\.Resources\.\w+\.Properties\.Environment(\.Variables\.OUTBOX_MAX_RECEIVE_COUNT)?$/,
  },
]

export function validateAgainstRelease(
  combination: Combination,
  synthesis: Synthesis,
  previous: { readonly release: string; readonly synthesis: Synthesis },
): readonly string[] {
  const intendedLocations = intendedDifferences
    .filter(({ release }) => release === previous.release)
    .filter((difference) => difference.combination.test(formatCombination(combination)))
    .map(({ location }) => location)

  const changedLocations = listDifferences(maskCodeHashes(previous.synthesis), maskCodeHashes(synthesis), [])
  const unintendedLocations = changedLocations.filter(
    (location) => !intendedLocations.some((pattern) => pattern.test(location)),
  )
  const newWarnings = synthesis.warnings.filter((id) => !previous.synthesis.warnings.includes(id))
  return [
    ...unintendedLocations.map((location) => `changed: ${location}`),
    ...newWarnings.map((id) => `new warning: ${id}`),
  ]
}

/** Masks the hashes of the handlers, and of the nested templates that contain them. */
function maskCodeHashes({ templates }: Synthesis): unknown {
  // A pipeline refers to an asset as `<hash>:<account>-<region>-<short hash>`.
  return JSON.parse(JSON.stringify(templates).replaceAll(/[\da-f]{64}(?:(:[\w-]+-)[\da-f]{8})?/g, 'HASH$1'))
}

/** Returns the location of each value that differs. A list counts as one value. */
function listDifferences(before: unknown, after: unknown, keys: readonly string[]): readonly string[] {
  if (!isRecord(before) || !isRecord(after)) {
    return isDeepStrictEqual(before, after) ? [] : [keys.join('.')]
  }
  return Object.keys({ ...before, ...after }).flatMap((key) => listDifferences(before[key], after[key], [...keys, key]))
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
