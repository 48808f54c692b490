import { CustomResource, Duration, FileSystem, Lazy } from 'aws-cdk-lib'
import type { Construct, IConstruct, IDependable } from 'constructs'
import { throwConfigError, appendSchemaFlag } from '../../src/config/problem.js'
import type { OutboxRelayBaseProps } from '../props/outbox-relay-props.js'
import { getHandlerFolder, type HandlerFunction } from './handler-function.js'

export interface MigrationProps {
  readonly function: HandlerFunction
  /** The default is `Custom::OutboxMigration`. */
  readonly resourceType?: string
  /** The resources that the migration depends on. */
  readonly after: readonly IDependable[]
  /** The resources that must not change until the migration has succeeded. */
  readonly before: readonly IConstruct[]
}

/**
 * Runs the migration whenever a deployment changes its code or settings, such as a route. The other functions are
 * updated afterward, so a failed migration fails the deployment without affecting the running relay. A rollback
 * restores the previous routes. Deleting the stack doesn't delete any events.
 *
 * The function responds to CloudFormation directly (lambdas/migrate/cloudformation.ts). The CDK provider framework
 * would require an additional function, log group and permissions.
 */
export function migrateAtDeploy(scope: Construct, id: string, props: MigrationProps): CustomResource {
  const { timeout = Duration.minutes(15) } = props.function.function
  const migration = new CustomResource(scope, id, {
    resourceType: props.resourceType ?? 'Custom::OutboxMigration',
    serviceToken: props.function.function.functionArn,
    // Wait for the function's timeout plus the minute that an invocation can be queued (handler-function.ts) and a
    // margin. No response can arrive later.
    serviceTimeout: timeout.plus(Duration.seconds(90)),
    properties: {
      Release: FileSystem.fingerprint(getHandlerFolder('migrate')),
      // Resolve lazily because destinations can be added until synthesis.
      Settings: Lazy.any({ produce: () => props.function.settings.fingerprint }),
    },
  })

  // The function's permissions and its handling of failed invocations must exist first.
  migration.node.addDependency(props.function, ...props.after)
  for (const construct of props.before) {
    construct.node.addDependency(migration)
  }
  return migration
}

/** Rejects props that require the migrate function. Call this when the schema is managed elsewhere. */
export function checkNoMigrationProps(props: OutboxRelayBaseProps, installation: string, schema: string): void {
  const { takeOverFrom, passwordRotation, connection } = props
  if (connection === 'direct-migration') {
    throwConfigError(
      'connection',
      'is "direct-migration", but the schema is managed elsewhere, so there is no migration. Remove the connection setting',
    )
  }

  if (takeOverFrom !== undefined) {
    throwConfigError(
      'takeOverFrom',
      `is "${takeOverFrom}", but the schema is managed elsewhere. Remove takeOverFrom, set source to the value that consumers expect, and run ` +
        appendSchemaFlag(
          `npx --no-install aurora-outbox-relay migrate --installation ${installation} --take-over-from ${takeOverFrom}`,
          schema,
        ),
    )
  }

  if (passwordRotation !== undefined && passwordRotation.toDays() > 0) {
    throwConfigError(
      'passwordRotation',
      `is ${passwordRotation.toDays()} days, but rotation requires the migrate function, which is not created when ` +
        'the schema is managed elsewhere. Remove the rotation setting, or set schemaManagement to "at-deployment"',
    )
  }
}
