import { createHash } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import type { Context } from 'aws-lambda'
import { migrateSettings } from '../../src/config/settings.js'
import { PASSWORDS_REVISION, storedSettingsVariables } from '../../src/config/stored-settings.js'
import type { Environment } from '../stored-settings.js'

/** Describes the fields that are read from a custom resource request. Every property value arrives as a string. */
export interface DeploymentRequest {
  readonly RequestType: 'Create' | 'Update' | 'Delete'
  /** The response is sent to this presigned URL. */
  readonly ResponseURL: string
  readonly StackId: string
  readonly RequestId: string
  readonly LogicalResourceId: string
  readonly PhysicalResourceId?: string
  readonly ResourceProperties?: Properties
  readonly OldResourceProperties?: Properties
}

interface Properties {
  readonly Settings?: Environment
  readonly [name: string]: unknown
}

interface ResourceHooks<Result> {
  /** Tells whether a migration with the settings in a request records something else than the function's own. */
  readonly recordsOtherSettings: (settings: Environment) => Promise<boolean>
  /** Handles a delete that needs no migration. */
  readonly remove?: (event: DeploymentRequest, context: Context) => Promise<void>
  /** Returns the attributes of the resource, which the stack's outputs may show. */
  readonly attributesOf?: (result: Result | undefined) => Readonly<Record<string, string>>
}

/** CloudFormation limits a response to 4,096 bytes. The rest is for the ids and the log's location. */
const MAX_REASON_BYTES = 2_400
/** The pauses between the attempts to send a response. Without one, CloudFormation waits until the resource times out. */
const SEND_PAUSES_MS = [0, 500, 3_000]
const SEND_TIMEOUT_MS = 5_000

/**
 * Wraps a handler as a custom resource. An error fails the deployment and appears in the stack's events. Other kinds of event
 * are passed through.
 *
 * The physical id identifies the release and settings of the last migration, so a rollback arrives in one of two forms:
 *
 * - If the migration itself failed, it is an update to the values that the id already stands for.
 * - If a later resource failed, it is a delete of the new id, after the function has got its previous settings back.
 *
 * Both restore the installation, its users and its routes if they can. They always report success, so that a deployment can roll
 * back while the database is unreachable. A delete with the function's own settings runs no migration.
 */
export function answeringCloudFormation<Result>(
  run: (event: unknown, context: Context) => Promise<Result>,
  { recordsOtherSettings, remove, attributesOf }: ResourceHooks<Result>,
): (event: unknown, context: Context) => Promise<Result | undefined> {
  return async (event, context) => {
    if (!isDeploymentRequest(event)) return run(event, context)
    const { RequestType, PhysicalResourceId: before } = event
    const physicalId = idOf(event.ResourceProperties)
    const succeed = (id: string, Data?: object) => answer(event, { Status: 'SUCCESS', PhysicalResourceId: id, Data })
    if (RequestType === 'Delete') {
      const settings = event.ResourceProperties?.Settings
      try {
        // The cleanup after a successful update looks the same. There the migration finds nothing to change.
        if (settings !== undefined && (await recordsOtherSettings(settings))) return await run(event, context)
        await remove?.(event, context)
        return undefined
      } finally {
        // An error still fails the invocation, which leaves it in the log and in the queue of failed invocations.
        await succeed(before ?? physicalId)
      }
    }
    let result: Result | undefined
    try {
      result = await run(event, context)
    } catch (error) {
      if (!isRollback(event)) {
        const reason = error instanceof Error ? error.message : String(error)
        const where = ` (log group ${context.logGroupName}, stream ${context.logStreamName})`
        const Reason = shortened(reason) + where
        await answer(event, { Status: 'FAILED', Reason, PhysicalResourceId: before ?? physicalId })
        throw error
      }
    }
    const attributes =
      attributesOf && Object.entries(attributesOf(result)).map(([name, value]) => [name, shortened(value)] as const)
    await succeed(physicalId, attributes && Object.fromEntries(attributes))
    return result
  }
}

/** Distinguishes CloudFormation's requests from manual invocations and rotation steps. */
export function isDeploymentRequest(event: unknown): event is DeploymentRequest {
  return typeof event === 'object' && event !== null && 'RequestType' in event && 'ResponseURL' in event
}

/** Tells whether a request is the update that follows a failed one, and goes back to the last values that were migrated. */
export function isRollback({ RequestType, PhysicalResourceId, ResourceProperties }: DeploymentRequest): boolean {
  return RequestType === 'Update' && PhysicalResourceId === idOf(ResourceProperties)
}

/** Tells whether an event is either form of a rollback. The cleanup after an update counts too, because it looks the same. */
export function restoresSettings(event: unknown): boolean {
  return isDeploymentRequest(event) && (event.RequestType === 'Delete' || isRollback(event))
}

/** Identifies a resource by the values that it was created with. Its delete has the same, unless it was updated meanwhile. */
export function creationOf({ StackId, LogicalResourceId, ResourceProperties }: DeploymentRequest): string {
  return idOf({ ...ResourceProperties, StackId, LogicalResourceId })
}

function shortened(reason: string): string {
  const characters = Array.from(reason).slice(0, MAX_REASON_BYTES)
  while (Buffer.byteLength(JSON.stringify(characters.join(''))) > MAX_REASON_BYTES) characters.pop()
  return characters.join('')
}

function idOf(properties: Properties = {}): string {
  const inOrder = (_: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)))
      : value
  return `outbox-schema-${createHash('sha256').update(JSON.stringify(properties, inOrder)).digest('hex').slice(0, 16)}`
}

export async function answer(
  { ResponseURL, StackId, RequestId, LogicalResourceId }: DeploymentRequest,
  outcome: Readonly<Record<string, unknown>>,
): Promise<void> {
  // For a string body, fetch would add a content type that the URL's signature does not cover.
  const body = Buffer.from(JSON.stringify({ StackId, RequestId, LogicalResourceId, ...outcome }))
  for (let attempt = 0; ; attempt++) {
    try {
      const response = await fetch(ResponseURL, { method: 'PUT', body, signal: AbortSignal.timeout(SEND_TIMEOUT_MS) })
      if (response.ok) return
      throw new Error(`CloudFormation's response URL returned HTTP ${response.status}`)
    } catch (error) {
      if (attempt === SEND_PAUSES_MS.length) throw error
      await setTimeout(SEND_PAUSES_MS[attempt])
    }
  }
}

/** The migration records these in the database. The revision stands for the destinations and routes that are stored. */
const recordedVariables: readonly string[] = [
  storedSettingsVariables.revision,
  migrateSettings.installation.env,
  migrateSettings.destinations.env,
  migrateSettings.routes.env,
  migrateSettings.source.env,
  migrateSettings.backlogAgeSeconds.env,
  migrateSettings.profile.env,
  migrateSettings.tickSeconds.env,
  PASSWORDS_REVISION,
]

/**
 * Tells whether a migration with the settings in a request of CloudFormation records something else than the function's own.
 *
 * @param environment is the function's environment, without its stored settings.
 * @param loadStored completes that environment. A request repeats a stored setting only if it refers to other resources.
 */
export async function recordsOtherSettings(
  requested: Environment,
  environment: Environment,
  loadStored: () => Promise<Environment>,
): Promise<boolean> {
  for (const name of recordedVariables) {
    const own = environment[name] ?? (requested[name] === undefined ? undefined : (await loadStored())[name])
    if (own !== requested[name]) return true
  }
  return false
}
