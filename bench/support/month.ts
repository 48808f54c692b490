/** What was counted in some time. `metrics`: how many there are, however often they get a value. */
export type Counted = Readonly<Record<keyof typeof prices, number>>

/** US dollars for one, in us-east-1, without any free tier: docs/reference/cost.md. An invocation has a tick of the scheduler, too. */
const prices = {
  gbSeconds: 0.0000133334,
  invocations: 0.2e-6 + 1e-6,
  dataApiCalls: 0.35e-6,
  logBytes: 0.5e-9,
  metrics: 0.3,
} as const

/** US dollars for a resource and month, used or not. */
export const pricesOfResources = {
  'AWS::CloudWatch::Alarm': 0.1,
  'AWS::CloudWatch::Dashboard': 3,
  'AWS::KMS::Key': 1,
  'AWS::SecretsManager::Secret': 0.4,
} as const

/** 730 hours. */
const MINUTES_A_MONTH = 43_800

/** What a month of this costs: a row for each price. */
export function costOf(counted: Counted, minutes: number) {
  return (Object.keys(prices) as (keyof Counted)[]).map((what) => {
    const aMonth = what === 'metrics' ? counted[what] : (counted[what] * MINUTES_A_MONTH) / minutes
    return { what, counted: Math.round(counted[what]), 'a month': Math.round(aMonth), dollars: aMonth * prices[what] }
  })
}
