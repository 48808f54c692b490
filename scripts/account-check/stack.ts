import { setTimeout as sleep } from 'node:timers/promises'
import {
  DeleteStackCommand,
  DescribeStacksCommand,
  ListStackResourcesCommand,
  paginateDescribeStackEvents,
  type CloudFormationClient,
  type Stack,
  type StackEvent,
} from '@aws-sdk/client-cloudformation'

const MIGRATION_TYPE = 'Custom::OutboxMigration'

const POLL_MS = 5000
/** An hour covers a rollback, a migration that times out after 17 minutes, and 15 minutes for the cluster. */
const MAX_POLLS = 720
/** After a minute of errors, the credentials or the network are unlikely to come back. */
const MAX_CONSECUTIVE_ERRORS = 12
const MAX_DELETIONS = 3

/** The result of one look at a stack that's being deleted. */
type Progress = 'waiting' | 'requested' | 'finished'

/** Reads and deletes the one stack that a run creates. */
export class ThrowawayStack {
  readonly #client: CloudFormationClient
  readonly #name: string
  readonly #pollMs: number
  /** A deleted stack can only be found by its ID. */
  #id: string | undefined

  constructor(client: CloudFormationClient, name: string, pollMs = POLL_MS) {
    this.#client = client
    this.#name = name
    this.#pollMs = pollMs
  }

  /** Throws unless the name is unused and the caller may delete a stack with that name. */
  async checkDeletable(): Promise<void> {
    if ((await this.describe()) !== undefined) {
      throw new Error(`a stack named ${this.#name} already exists. Run the command again to choose another name`)
    }
    // The CDK deploys using the bootstrap roles, so a deployment can succeed for a caller who can't delete the stack.
    // Deleting a stack that doesn't exist does nothing but check the permission.
    await this.#client.send(new DeleteStackCommand({ StackName: this.#name }))
  }

  /** Returns undefined only if CloudFormation says that no stack has this name. */
  async describe(): Promise<Stack | undefined> {
    try {
      const { Stacks = [] } = await this.#client.send(new DescribeStacksCommand({ StackName: this.#id ?? this.#name }))
      const [stack] = Stacks
      if (stack === undefined) {
        throw new Error("CloudFormation's response doesn't describe the stack")
      }
      this.#id = stack.StackId
      return stack
    } catch (error) {
      // An ID stays valid after the deletion, so an unknown ID means that the credentials now belong to another account.
      if (this.#id === undefined && isMissingStack(error)) {
        return undefined
      }
      throw error
    }
  }

  /** Returns the stack's events, oldest first. */
  async listEvents(): Promise<readonly StackEvent[]> {
    if ((await this.describe()) === undefined) {
      return []
    }

    const events: StackEvent[] = []
    for await (const page of paginateDescribeStackEvents({ client: this.#client }, { StackName: this.#id })) {
      events.push(...(page.StackEvents ?? []))
    }
    return events.reverse()
  }

  /** Deletes the stack. Throws unless CloudFormation confirms that it deleted every resource. */
  async remove(): Promise<string> {
    await this.#deleteAndWait()

    const status = (await this.describe())?.StackStatus
    if (status === undefined) {
      return 'CloudFormation has no stack with this name'
    }

    const remaining = findRemainingResources(await this.listEvents())
    if (status !== 'DELETE_COMPLETE' || remaining.length > 0) {
      throw new Error([`the stack is ${status}`, ...remaining.map(formatRemainingResource)].join('\n'))
    }
    return 'CloudFormation deleted every resource'
  }

  /** Counts polls instead of time so that a laptop that slept continues where it stopped. */
  async #deleteAndWait(): Promise<void> {
    let deletionCount = 0
    let errorCount = 0
    for (let poll = 0; poll < MAX_POLLS; poll++) {
      try {
        const progress = await this.#advanceDeletion(deletionCount < MAX_DELETIONS)
        if (progress === 'finished') {
          return
        }
        if (progress === 'requested') {
          deletionCount++
        }
        errorCount = 0
      } catch (error) {
        // The network can fail briefly, and an update or the expiry can start between two calls.
        errorCount++
        if (errorCount === MAX_CONSECUTIVE_ERRORS) {
          throw error
        }
      }
      await sleep(this.#pollMs)
    }
  }

  async #advanceDeletion(canRequest: boolean): Promise<Progress> {
    const status = (await this.describe())?.StackStatus
    if (status === undefined || status === 'DELETE_COMPLETE') {
      return 'finished'
    }
    // CloudFormation can cancel a creation, but an update or a rollback has to finish first.
    if (/^(UPDATE|ROLLBACK|DELETE).*_IN_PROGRESS$/.test(status)) {
      return 'waiting'
    }
    if (!canRequest) {
      return 'finished'
    }

    const RetainResources = status === 'DELETE_FAILED' ? await this.#findStuckMigration() : undefined
    await this.#client.send(new DeleteStackCommand({ StackName: this.#id, RetainResources }))
    return 'requested'
  }

  /**
   * If the migrate function can't start, its custom resource can't be deleted, which keeps the cluster. The custom
   * resource is the only one that's safe to retain, because it doesn't represent anything outside the database.
   */
  async #findStuckMigration(): Promise<string[] | undefined> {
    const { StackResourceSummaries = [] } = await this.#client.send(
      new ListStackResourcesCommand({ StackName: this.#id }),
    )
    const logicalId = StackResourceSummaries.find(
      ({ ResourceType, ResourceStatus }) => ResourceType === MIGRATION_TYPE && ResourceStatus === 'DELETE_FAILED',
    )?.LogicalResourceId
    return logicalId === undefined ? undefined : [logicalId]
  }
}

export const isMigrationEvent = (event: StackEvent): boolean => event.ResourceType === MIGRATION_TYPE

export const formatEvent = (event: StackEvent): string =>
  [event.LogicalResourceId, event.ResourceStatus, event.ResourceStatusReason].filter(Boolean).join(' ')

const formatRemainingResource = (event: StackEvent): string =>
  event.PhysicalResourceId === undefined ? formatEvent(event) : `${formatEvent(event)} (${event.PhysicalResourceId})`

const isMissingStack = (error: unknown): boolean =>
  error instanceof Error && error.name === 'ValidationError' && error.message.includes('does not exist')

/** Returns the last event of each resource that CloudFormation retained or failed to delete. */
function findRemainingResources(events: readonly StackEvent[]): readonly StackEvent[] {
  const lastEvents = new Map(events.map((event) => [event.LogicalResourceId, event]))
  return [...lastEvents.values()].filter(
    (event) => /^DELETE_(FAILED|SKIPPED)$/.test(event.ResourceStatus ?? '') && !isMigrationEvent(event),
  )
}
