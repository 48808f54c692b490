import fc from 'fast-check'

// Without OUTBOX_SEED, each property test uses a random seed and prints it on failure.
const seed = process.env['OUTBOX_SEED']

fc.configureGlobal({
  ...(seed !== undefined && { seed: Number(seed) }),
  // Vitest's JSON report omits an error's cause, which mutation testing needs to distinguish assertions from crashes.
  includeErrorInReport: process.env['OUTBOX_TEST_RESULTS'] !== undefined,
})
