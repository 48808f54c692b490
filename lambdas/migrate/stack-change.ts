import { directSettings, migrateSettings } from '../../src/config/settings.js'
import { SchemaError } from '../../src/core/model/errors.js'
import { hasOutbox, type InstallationClaim } from '../../src/store/migrate/installation.js'
import type { MigrationContext } from '../../src/store/schema/port.js'
import type { Environment } from '../stored-settings.js'
import { type DeploymentRequest, isRollback } from './cloudformation.js'

/** What a request of CloudFormation shows of the change to the stack, beyond the function's own settings. */
export interface StackChange {
  /** Tells whether CloudFormation has just generated the value of this secret, so that no database user has its password yet. */
  readonly isGenerated: (secretArn: string) => boolean
  /** Whether this update gives the installation another name, and keeps its secrets. */
  readonly isRenamed: boolean
  /** The installation that took the outbox over in the deployment that is being rolled back. */
  readonly takenOverBy?: string | undefined
  /** The installation that has served another cluster, database or schema until this update. */
  readonly movedInstallation?: string | undefined
}

const { installation, takeOverFrom, userSecrets, resourceArn, database, schema } = migrateSettings
const placeVariables: readonly string[] = [resourceArn.env, database.env, schema.env, directSettings.databaseUrl.env]

/** @param ownInstallation is the installation in the function's settings. */
export function stackChangeOf(request: DeploymentRequest, ownInstallation: string): StackChange {
  const { RequestType, ResourceProperties, OldResourceProperties } = request
  if (RequestType === 'Create') return { isGenerated: () => true, isRenamed: false }

  // These are the settings that the stack is leaving, in an update as in a rollback. The first release sent none.
  const left: Environment = (RequestType === 'Delete' ? ResourceProperties : OldResourceProperties)?.Settings ?? {}
  const leftInstallation = left[installation.env]
  // A secret's template names the installation, and CloudFormation generates a new value whenever the template changes.
  const hasOtherName = leftInstallation !== undefined && leftInstallation !== ownInstallation
  const takenOverBy = hasOtherName && left[takeOverFrom.env] === ownInstallation ? leftInstallation : undefined
  // A delete also follows a successful update. Only in a rollback did the settings that it names take over from the function's own.
  if (RequestType === 'Delete') return { isGenerated: () => takenOverBy !== undefined, isRenamed: false, takenOverBy }
  if (isRollback(request)) return { isGenerated: () => hasOtherName, isRenamed: false, takenOverBy }

  const hasMoved = placeVariables.some((name) => left[name] !== ResourceProperties?.Settings?.[name])
  return {
    isGenerated: (secretArn) => hasOtherName || left[userSecrets.env]?.includes(secretArn) === false,
    isRenamed: hasOtherName,
    movedInstallation: hasMoved ? leftInstallation : undefined,
  }
}

/**
 * Refuses an update that would point the functions at an empty place. No relay would deliver the events of the previous outbox,
 * and no alarm would measure them.
 */
export async function refuseAbandonedOutbox(
  context: MigrationContext,
  { movedInstallation }: StackChange,
  claim: InstallationClaim,
): Promise<void> {
  if (movedInstallation === undefined || claim.takeOverFrom === movedInstallation || (await hasOutbox(context))) return
  throw new SchemaError(
    `this deployment changes the cluster, database or schema, and there is no outbox in schema "${context.schema}" there. ` +
      'Events in the previous outbox would never be delivered. Restore or copy the database first (docs/reference/restore.md). ' +
      'To begin with an empty outbox, stop writing to the previous one, wait until outbox status shows no events there, ' +
      `and set takeOverFrom to "${movedInstallation}" for one deployment`,
  )
}
