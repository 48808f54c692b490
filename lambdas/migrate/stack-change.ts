import { directSettings, migrateSettings } from '../../src/config/settings.js'
import { SchemaError } from '../../src/core/model/errors.js'
import { hasOutbox, type InstallationClaim } from '../../src/store/migrate/installation.js'
import type { MigrationContext } from '../../src/store/schema/port.js'
import type { Environment } from '../stored-settings.js'
import { type DeploymentRequest, isRollback } from './cloudformation.js'

/** The stack changes that can be inferred from a CloudFormation request. */
export interface StackChange {
  /**
   * Returns whether CloudFormation just generated this secret's value, in which case no database user has that password
   * yet.
   */
  readonly isGenerated: (secretArn: string) => boolean
  /** Whether this update renames the installation while keeping its secrets. */
  readonly isRenamed: boolean
  /** The installation that took the outbox over in the deployment that is being rolled back. */
  readonly takenOverBy?: string | undefined
  /** The previous installation name, if this update changes the cluster, database or schema. */
  readonly movedInstallation?: string | undefined
}

const { installation, takeOverFrom, userSecrets, resourceArn, database, schema } = migrateSettings
const locationVariables: readonly string[] = [resourceArn.env, database.env, schema.env, directSettings.databaseUrl.env]

/** @param currentInstallation The installation name in the function's settings. */
export function parseStackChange(request: DeploymentRequest, currentInstallation: string): StackChange {
  const { RequestType, ResourceProperties, OldResourceProperties } = request
  if (RequestType === 'Create') {
    return { isGenerated: () => true, isRenamed: false }
  }

  // The settings being replaced by this update or rollback. The first release didn't send any.
  const previousSettings: Environment =
    (RequestType === 'Delete' ? ResourceProperties : OldResourceProperties)?.Settings ?? {}
  const previousInstallation = previousSettings[installation.env]
  // The secret template includes the installation name, and CloudFormation regenerates the value when the template
  // changes.
  const hasOtherName = previousInstallation !== undefined && previousInstallation !== currentInstallation
  const takenOverBy =
    hasOtherName && previousSettings[takeOverFrom.env] === currentInstallation ? previousInstallation : undefined

  // Successful updates also end with a delete request. Treat it as a rollback only if `takeOverFrom` in the deleted
  // settings names the function's current installation.
  if (RequestType === 'Delete') {
    return { isGenerated: () => takenOverBy !== undefined, isRenamed: false, takenOverBy }
  }
  if (isRollback(request)) {
    return { isGenerated: () => hasOtherName, isRenamed: false, takenOverBy }
  }

  const hasMoved = locationVariables.some((name) => previousSettings[name] !== ResourceProperties?.Settings?.[name])
  return {
    isGenerated: (secretArn) => hasOtherName || previousSettings[userSecrets.env]?.includes(secretArn) === false,
    isRenamed: hasOtherName,
    movedInstallation: hasMoved ? previousInstallation : undefined,
  }
}

/**
 * Rejects an update that points the functions at a schema without an outbox. Events in the previous outbox would no
 * longer be delivered or monitored.
 */
export async function checkOutboxNotAbandoned(
  context: MigrationContext,
  { movedInstallation }: StackChange,
  claim: InstallationClaim,
): Promise<void> {
  if (movedInstallation === undefined || claim.takeOverFrom === movedInstallation || (await hasOutbox(context))) {
    return
  }

  throw new SchemaError(
    `this deployment changes the cluster, database or schema, but the new location has no outbox in schema "${context.schema}". ` +
      'Events in the previous outbox would never be delivered. Restore or copy the database first (docs/operate/restore.md). ' +
      'To start with an empty outbox, stop writing to the previous one, wait until outbox status shows no events there, ' +
      `and set takeOverFrom to "${movedInstallation}" for one deployment`,
  )
}
