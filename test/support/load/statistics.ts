/** Returns a percentile using the nearest-rank method, or NaN if there are no values. */
export function percentile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b)
  return sorted[Math.max(0, Math.ceil(sorted.length * share) - 1)] ?? Number.NaN
}

/** Returns the highest number of timestamps in any sliding window of this length. `times` must be ascending. */
export function countPeakInWindow(times: readonly number[], length: number): number {
  let first = 0
  let maxCount = 0
  times.forEach((time, last) => {
    while (time - times[first]! >= length) {
      first += 1
    }
    maxCount = Math.max(maxCount, last - first + 1)
  })
  return maxCount
}
