import * as fc from 'fast-check'

// Without OUTBOX_SEED, each property test uses a random seed and prints it on failure.
const seed = process.env['OUTBOX_SEED']

if (seed !== undefined) {
  fc.configureGlobal({ seed: Number(seed) })
}

// Vitest's JSON report omits an error's cause, which mutation testing needs to distinguish assertions from crashes.
fc.installGlobalPlugin(fc.defaultReporter({ includeErrorInReport: true }))
