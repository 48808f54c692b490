import { distance } from 'fastest-levenshtein'

/** Returns the closest known name, if its edit distance is at most a third of the length. */
export function findClosestName(name: string, knownNames: readonly string[]): string | undefined {
  const [bestMatch] = knownNames
    // Skip the slow comparison if the input is too long to be a close match.
    .filter((knownName) => name.length <= 2 * knownName.length)
    .map((knownName) => ({ knownName, changes: distance(name.toLowerCase(), knownName.toLowerCase()) }))
    .filter((candidate) => candidate.changes <= Math.max(name.length, candidate.knownName.length) / 3)
    .sort((a, b) => a.changes - b.changes)
  return bestMatch?.knownName
}
