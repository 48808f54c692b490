// Orders an outbox's deployment around its migration.
import { CfnOutput, Duration } from 'aws-cdk-lib'
import type { Schedule } from 'aws-cdk-lib/aws-scheduler'
import type { Construct } from 'constructs'
import { stackSettings } from '../../src/config/stack-settings.js'
import { getClusterDependencies } from '../props/cluster.js'
import { atSynthesis } from '../shared/resource-policy.js'
import { findCreatedBusesAndTopics } from './created-destinations.js'
import { checkNoMigrationProps, migrateAtDeploy } from './migration.js'
import type { ConfiguredOutbox, OutboxFunctions } from './outbox-functions.js'
import { waitForServers } from './server-dependencies.js'

/** Runs the migration before the other functions and their schedules change, unless it's managed elsewhere. */
export function configureMigration(
  scope: Construct,
  { props, installation, location, destinations }: ConfiguredOutbox,
  functions: OutboxFunctions,
  schedules: readonly Schedule[],
): void {
  const { relay, monitor, cleanup, migrate, users, network } = functions
  if (migrate === undefined) {
    checkNoMigrationProps(props, installation, location.schema)
    users.acknowledgeNoRotation('The migration makes the users and rotates their passwords, and it runs elsewhere.')
    return
  }

  const dependencies = [...getClusterDependencies(props)]
  if (network !== undefined) {
    dependencies.push(network.ready)
  }

  const migration = migrateAtDeploy(scope, 'Migration', { function: migrate, after: [], before: schedules })
  waitForServers(migration, dependencies, [network, props.proxy])
  for (const handler of [relay, monitor, cleanup]) {
    handler.updateAfter(migration)
  }

  // Tell the migration which targets may have no subscribers after a replacement, and output the ones that it pauses.
  atSynthesis(scope, () => {
    const unsubscribed = findCreatedBusesAndTopics(destinations)
    if (unsubscribed.length === 0) {
      return
    }

    functions.configure(destinations, unsubscribed)
    new CfnOutput(scope, 'PausedDestinations', {
      description: 'The destinations that the last migration left paused. outbox status shows the current state',
      value: migration.getAttString('PausedDestinations'),
    })
  })

  const rotationInterval = props.passwordRotation ?? Duration.days(stackSettings.passwordRotation.default)
  users.enableRotation(migrate.function, rotationInterval, migration)
}
