import { setTimeout as sleep } from 'node:timers/promises'
import {
  DeleteStackCommand,
  DescribeStacksCommand,
  paginateDescribeStackEvents,
  paginateListStackResources,
  type CloudFormationClient,
  type Stack,
  type StackEvent,
  type StackResourceSummary,
} from '@aws-sdk/client-cloudformation'

const MIGRATION_TYPE = 'Custom::OutboxMigration'

const POLL_MS = 5000
/** 75 minutes cover a rollback, custom resources that time out after 17 and 3 minutes, and the cluster's deletion. */
const MAX_POLLS = 900
/** After a minute of errors, the credentials or the network are unlikely to come back. */
const MAX_CONSECUTIVE_ERRORS = 12
/** A database user's two custom resources can each fail one deletion. */
const MAX_DELETIONS = 5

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

  /** Deletes the stack. Throws unless CloudFormation confirms that it deleted everything except custom resources. */
  async remove(): Promise<string> {
    await this.#deleteAndWait()

    const status = (await this.describe())?.StackStatus
    if (status === undefined) {
      return 'CloudFormation has no stack with this name'
    }

    const undeleted = findUndeletedResources(await this.listEvents())
    const remaining = undeleted.filter((event) => !isCustomResource(event))
    if (status !== 'DELETE_COMPLETE' || remaining.length > 0) {
      throw new Error([`the stack is ${status}`, ...remaining.map(formatRemainingResource)].join('\n'))
    }
    if (undeleted.length > 0) {
      const summary = 'CloudFormation retained these custom resources, which cost nothing, and deleted all others:'
      return [summary, ...undeleted.map((event) => `${event.LogicalResourceId} (${event.ResourceType})`)].join('\n')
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

    const customResources = status === 'DELETE_FAILED' ? await this.#listUndeletedCustomResources() : []
    await this.#requestDeletion(customResources)
    return 'requested'
  }

  /**
   * If a custom resource's function can't start, the resource can't be deleted, which keeps the cluster. Only custom
   * resources are safe to retain, because they don't represent anything outside the database.
   */
  async #requestDeletion(customResources: readonly StackResourceSummary[]): Promise<void> {
    const deleteRetaining = (resources?: readonly StackResourceSummary[]): Promise<unknown> => {
      const RetainResources = resources?.flatMap(({ LogicalResourceId }) => LogicalResourceId ?? [])
      return this.#client.send(new DeleteStackCommand({ StackName: this.#id, RetainResources }))
    }

    const stuckResources = customResources.filter(({ ResourceStatus }) => ResourceStatus === 'DELETE_FAILED')
    if (stuckResources.length === 0) {
      await deleteRetaining()
      return
    }

    // Retain the others too, because they might share the function and would time out one after another.
    try {
      await deleteRetaining(customResources)
    } catch (error) {
      // AWS is only known to accept resources that have already failed.
      if (!isValidationError(error)) {
        throw error
      }
      await deleteRetaining(stuckResources)
    }
  }

  async #listUndeletedCustomResources(): Promise<readonly StackResourceSummary[]> {
    const resources: StackResourceSummary[] = []
    for await (const page of paginateListStackResources({ client: this.#client }, { StackName: this.#id })) {
      resources.push(...(page.StackResourceSummaries ?? []))
    }
    return resources.filter((resource) => isCustomResource(resource) && resource.ResourceStatus !== 'DELETE_COMPLETE')
  }
}

const isCustomResource = ({ ResourceType = '' }: StackEvent | StackResourceSummary): boolean =>
  ResourceType.startsWith('Custom::')

export const isMigrationEvent = (event: StackEvent): boolean => event.ResourceType === MIGRATION_TYPE

export const formatEvent = (event: StackEvent): string =>
  [event.LogicalResourceId, event.ResourceStatus, event.ResourceStatusReason].filter(Boolean).join(' ')

const formatRemainingResource = (event: StackEvent): string =>
  event.PhysicalResourceId === undefined ? formatEvent(event) : `${formatEvent(event)} (${event.PhysicalResourceId})`

const isValidationError = (error: unknown): error is Error => error instanceof Error && error.name === 'ValidationError'

const isMissingStack = (error: unknown): boolean => isValidationError(error) && error.message.includes('does not exist')

/** Returns the last event of each resource that CloudFormation retained or failed to delete. */
function findUndeletedResources(events: readonly StackEvent[]): readonly StackEvent[] {
  const lastEvents = new Map(events.map((event) => [event.LogicalResourceId, event]))
  return [...lastEvents.values()].filter(({ ResourceStatus = '' }) => /^DELETE_(FAILED|SKIPPED)$/.test(ResourceStatus))
}
