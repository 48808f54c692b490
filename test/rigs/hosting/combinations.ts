// Crosses the apps, placements and habits.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { type App, Stack } from 'aws-cdk-lib'
import { Role } from 'aws-cdk-lib/aws-iam'
import { apps } from './apps.js'
import { habits } from './habits.js'
import { type Habit, Host } from './host.js'
import { type Libraries, modulesFolder } from './libraries.js'
import { chinaEnv, env, otherEnv, placements } from './placements.js'
import { type Synthesis, synthesizeApp } from './synthesis.js'

export interface Combination {
  readonly app: keyof typeof apps
  readonly placement: keyof typeof placements
  readonly habit: keyof typeof habits
}

const flagsFile = path.join(modulesFolder, 'aws-cdk-lib/recommended-feature-flags.json')
const recommendedFlags = JSON.parse(readFileSync(flagsFile, 'utf8')) as Record<string, unknown>

/** The results of the VPCs' lookups. */
const availabilityZones = Object.fromEntries(
  [env, otherEnv, chinaEnv].map(({ account, region }) => [
    `availability-zones:account=${account}:region=${region}`,
    [`${region}a`, `${region}b`],
  ]),
)

const listKeys = <Key extends string>(table: Record<Key, unknown>): Key[] => Object.keys(table) as Key[]

export const formatCombination = ({ app, placement, habit }: Combination): string => `${app} ${placement} ${habit}`

/** `pairs` takes one app for each placement and habit. The app rotates, so every pair of the three occurs. */
export function listCombinations(selection: 'pairs' | 'all'): readonly Combination[] {
  const appNames = listKeys(apps)
  return listKeys(placements).flatMap((placement, placementIndex) =>
    listKeys(habits).flatMap((habit, habitIndex) =>
      appNames
        .filter((_, index) => selection === 'all' || index === (placementIndex + habitIndex) % appNames.length)
        .map((app) => ({ app, placement, habit })),
    ),
  )
}

/** @throws The error that the constructs or the CDK report. */
export function synthesize(combination: Combination, libraries: Libraries): Synthesis {
  const habit: Habit = habits[combination.habit]
  const context = { ...(habit.context?.(recommendedFlags) ?? recommendedFlags), ...availabilityZones }

  return synthesizeApp(context, (app) => {
    if (habit.hasPrecreatedRoles === true) {
      precreateRoles(app, synthesize({ ...combination, habit: 'none' }, libraries))
    }

    placements[combination.placement]({
      app,
      addStack: (scope, id, props) => new Stack(scope, id, { ...props, ...habit.stackProps?.() }),
      deploy(scopes) {
        const host = new Host(scopes, habit, libraries)
        const deployment = apps[combination.app](host)
        habit.finish?.(host, deployment)
      },
    })
  })
}

function precreateRoles(app: App, { rolePaths }: Synthesis): void {
  const usePrecreatedRoles = Object.fromEntries(rolePaths.map((rolePath, index) => [rolePath, `company-${index}`]))
  Role.customizeRoles(app, { usePrecreatedRoles })
}
