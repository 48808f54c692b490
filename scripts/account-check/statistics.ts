export interface Summary {
  readonly count: number
  readonly medianMs: number
  /** The nearest rank, which is the maximum if there are fewer than 100 samples. */
  readonly p99Ms: number
}

export function summarize(samplesMs: readonly number[]): Summary {
  if (samplesMs.length === 0) {
    throw new Error('there are no samples')
  }

  const sorted = [...samplesMs].sort((left, right) => left - right)
  const getSample = (index: number): number => sorted[index] ?? NaN
  const middle = (sorted.length - 1) / 2
  return {
    count: sorted.length,
    medianMs: (getSample(Math.floor(middle)) + getSample(Math.ceil(middle))) / 2,
    p99Ms: getSample(Math.ceil((sorted.length * 99) / 100) - 1),
  }
}
