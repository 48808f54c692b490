// Selects the drivers and seeded plans for library.test.ts and library-comparison.slow.test.ts.
import * as fc from 'fast-check'
import type { InstalledService } from '../../rigs/libraries/plans.js'
import { buildRelease } from '../../rigs/releases/build-release.js'
import type { PlanDatabase } from './database.js'
import { createPlanDrivers, type Driver } from './drivers.js'
import { createInstalledDrivers } from './installed-drivers.js'
import { canGiveUpOnCall, canOverlapCalls } from './limits.js'
import type { Plan } from './plans.js'
import {
  controlPlans,
  failedWritePlans,
  overlappingPlans,
  plans,
  throttledPlans,
  timeoutPlans,
} from './random-plans.js'

const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const planCount = Number(process.env['OUTBOX_LIBRARY_PLANS'] ?? 500)
const shrinkMs = Number(process.env['OUTBOX_MODEL_SHRINK_SECONDS'] ?? 120) * 1000
/** The `libraries` stage sets this to replace the usual drivers. */
const installedServices = process.env['OUTBOX_LIBRARY_SERVICES']

/** Returns the drivers of a released commit, or of the current code. */
export async function createDrivers(database: PlanDatabase, release: string | undefined): Promise<readonly Driver[]> {
  const build = release === undefined ? undefined : { folder: await buildRelease(release) }
  return installedServices === undefined
    ? createPlanDrivers(database, build)
    : createInstalledDrivers(database, JSON.parse(installedServices) as InstalledService[], build)
}

interface Family {
  readonly plans: fc.Arbitrary<Plan>
  /** The number of plans, relative to the driver's ordinary plans. */
  readonly share: number
}

export const familyNames = ['ordinary', 'failed write', 'overlapping', 'timeout', 'control', 'throttled'] as const
export type FamilyName = (typeof familyNames)[number]

function findFamily(name: FamilyName, driver: Driver): Family | undefined {
  switch (name) {
    case 'ordinary':
      return { plans, share: 1 }
    case 'failed write':
      return { plans: failedWritePlans, share: 0.5 }
    case 'overlapping':
      return canOverlapCalls(driver) ? { plans: overlappingPlans, share: 0.4 } : undefined
    case 'timeout':
      return canGiveUpOnCall(driver) ? { plans: timeoutPlans, share: driver.usesPg ? 1 : 0.1 } : undefined
    case 'control':
      return { plans: selectControlPlans(driver), share: 0.4 }
    case 'throttled':
      return driver.throttler === undefined ? undefined : { plans: throttledPlans, share: 1.5 }
  }
}

function selectControlPlans(driver: Driver): fc.Arbitrary<Plan> {
  if (driver.entry === 'data-api') {
    return controlPlans
  }

  const sendsBegin = ({ steps }: Plan) => steps.some((step) => step.kind === 'control' && step.action === 'BEGIN')
  // With other libraries, we only own the inbox's transaction, and we can't stop a COMMIT after an ignored error.
  return controlPlans
    .filter((plan) => driver.rejectsControlSql !== true || !sendsBegin(plan))
    .map((plan) => ({ ...plan, role: 'consumer', catchesErrors: false }))
}

/** One family of plans on one driver. */
export interface Suite {
  readonly driver: Driver
  /** The end of the test's title. */
  readonly label: string
  readonly timeout: number
  /** Calls `check` with each plan. If it throws, this shrinks the plan and throws too. */
  readonly checkPlans: (check: (plan: Plan) => Promise<void>) => Promise<void>
}

/** `fraction` reduces the number of plans for a test that plays each of them twice. */
export function listSuites(drivers: readonly Driver[], name: FamilyName, fraction = 1): Suite[] {
  return drivers.flatMap((driver, index) => {
    const family = findFamily(name, driver)
    if (family === undefined) {
      return []
    }

    const numRuns = Math.ceil(planCount * driver.share * family.share * fraction)
    const variant = driver.throttler === undefined ? driver.version : 'using createRdsDataClient()'
    return {
      driver,
      label: `${[driver.name, variant].join(' ').trim()} (OUTBOX_SEED=${seed})`,
      timeout: shrinkMs + 60_000 + numRuns * 1_000,
      // Each driver gets different plans.
      checkPlans: (check) => checkPlans(family.plans, { seed: seed + index, numRuns }, check),
    }
  })
}

async function checkPlans(
  arbitraryPlans: fc.Arbitrary<Plan>,
  options: { readonly seed: number; readonly numRuns: number },
  check: (plan: Plan) => Promise<void>,
): Promise<void> {
  let shrinkUntilMs = Infinity
  const property = fc.property(arbitraryPlans, async (plan) => {
    if (Date.now() > shrinkUntilMs) {
      return
    }
    await check(plan).catch((error: unknown) => {
      shrinkUntilMs = Math.min(shrinkUntilMs, Date.now() + shrinkMs)
      throw error
    })
  })
  await fc.assert(property, {
    ...options,
    plugins: [fc.unbiased(), fc.defaultReporter({ includeErrorInReport: true })],
  })
}
