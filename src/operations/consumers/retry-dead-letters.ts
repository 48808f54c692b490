// Returns a consumer's dead letters to its queue, using an SQS redrive. Call `previewRetry`, pass its result to
// `startRetry`, and then call `readRetryProgress` until the redrive ends.
import { randomUUID } from 'node:crypto'
import { ConfigurationError, OutboxError } from '../../core/model/errors.js'
import type { SqlDatabase } from '../../core/ports/index.js'
import { isSameQueue } from '../../destinations/sqs/queue-address.js'
import type { MoveTask, RedriveClient, SqsOverrides } from '../../destinations/sqs/redrive.js'
import { systemClock } from '../../platform/system-clock.js'
import { auditConsumerRetry } from '../../store/consumers/consumer-actions.js'
import { describeFailedRedrive, describeMissingDeadLetterQueue, explainSqsFailure } from './redrive-failure.js'
import { describeRefusal } from './redrive-text.js'
import { type ConsumerQueue, findConsumerQueue } from './consumer-queue.js'
import { findEventRefusals, isAcceptable, type RetryRefusal } from './retry-refusals.js'

const POLL_INTERVAL_MS = 2000
/** How long to wait for SQS to list a task that it has accepted. */
const LISTING_TIMEOUT_MS = 60_000

export interface RetryContext {
  readonly database: SqlDatabase
  readonly schema: string
  /** By default, SQS is configured by the environment, like the Data API. */
  readonly sqs?: SqsOverrides | undefined
}

export interface RetryTarget {
  readonly consumer: string
  /** The consumer's queue. By default, the outbox looks it up. */
  readonly queueArn?: string | undefined
}

/** What a retry would do. */
export interface RetryPreview {
  readonly consumer: string
  readonly queueArn: string
  readonly deadLetterQueueArn: string
  /** The approximate number of messages that a retry would move. */
  readonly deadLetters: number
  /** The approximate number of dead letters that can't be moved yet because someone has received them. */
  readonly hiddenDeadLetters: number
  /** The queue of the consumer's latest failure, if that's another queue. */
  readonly otherQueueArn: string | null
  readonly refusals: readonly RetryRefusal[]
  /** A redrive that's already running. `startRetry` returns it instead of starting another. */
  readonly running: Redrive | null
  /** When the dead-letter queue's latest redrive started, on the clock of SQS, or 0 if it had none. */
  readonly lastRedriveAtMs: number
}

/** Identifies a redrive. It contains only JSON values so that a page can send it back. */
export interface Redrive {
  readonly queueArn: string
  readonly deadLetterQueueArn: string
  readonly startedAtMs: number
}

export interface RetryRequest {
  readonly actor: string
  readonly reason: string
  /** Accepts the refusals that are about order. */
  readonly outOfOrder: boolean
  /** Identifies the audit entry so that repeating the request doesn't add another. */
  readonly request?: string
}

export interface RetryProgress {
  /** The approximate number of messages that have been moved so far. */
  readonly moved: number
  readonly isFinished: boolean
}

/**
 * Finds a consumer's queues, counts its dead letters and checks whether it's safe to move them. It changes nothing.
 *
 * @throws ConfigurationError if the queue is unknown or has no dead-letter queue
 * @throws OutboxError if a call to SQS fails
 */
export async function previewRetry(context: RetryContext, target: RetryTarget): Promise<RetryPreview> {
  const consumerQueue = await findConsumerQueue(context.database, context.schema, target)
  const { address, latestFailureArn } = consumerQueue

  const queue = await usingSqs(context, { queueArn: address }, (sqs) => sqs.describeQueue(address))
  const { arn: queueArn, deadLetterQueueArn } = queue
  if (deadLetterQueueArn === undefined) {
    throw new ConfigurationError('--queue', describeMissingDeadLetterQueue(queueArn))
  }

  const queues = { queueArn, deadLetterQueueArn }
  const { deadLetterQueue, sourceUrls, latestTask } = await usingSqs(context, queues, async (sqs) => {
    const deadLetterQueue = await sqs.describeQueue(deadLetterQueueArn)
    const sourceUrls = await sqs.listSourceQueues(deadLetterQueue)
    const [latestTask] = await sqs.listTasks(deadLetterQueueArn)
    return { deadLetterQueue, sourceUrls, latestTask }
  })

  const runningTask = latestTask !== undefined && isRunning(latestTask) ? latestTask : undefined
  const deadLetters = deadLetterQueue.visibleMessages
  const refusals = findQueueRefusals(consumerQueue, sourceUrls, runningTask)
  if (refusals.length === 0 && runningTask === undefined && deadLetters > 0) {
    refusals.push(...(await findEventRefusals(context.database, context.schema, consumerQueue, deadLetters)))
  }

  return {
    consumer: target.consumer,
    ...queues,
    deadLetters,
    hiddenDeadLetters: deadLetterQueue.hiddenMessages,
    otherQueueArn: latestFailureArn === null || isSameQueue(latestFailureArn, queueArn) ? null : latestFailureArn,
    refusals,
    running: runningTask === undefined ? null : { ...queues, startedAtMs: runningTask.startedAtMs },
    lastRedriveAtMs: latestTask?.startedAtMs ?? 0,
  }
}

/**
 * @throws ConfigurationError that explains every refusal that the operator hasn't accepted
 */
export function checkRefusals(preview: RetryPreview, outOfOrder: boolean): void {
  const refusals = preview.refusals.filter((refusal) => !(outOfOrder && isAcceptable(refusal)))
  if (refusals.length === 0) {
    return
  }

  const explanations = refusals.map((refusal) => describeRefusal(refusal, preview))
  throw new ConfigurationError(
    '--consumer',
    explanations.map(({ problem, fix }) => `${problem}. ${fix}`).join('. Also, '),
  )
}

/**
 * Audits a retry and starts its redrive. Returns null if there's nothing to move.
 *
 * @param preview A preview from just now. Don't take it from a client, which could remove its refusals.
 * @throws ConfigurationError if the retry is refused
 * @throws OutboxError if a call to SQS fails
 */
export async function startRetry(
  context: RetryContext,
  preview: RetryPreview,
  { actor, reason, outOfOrder, request = randomUUID() }: RetryRequest,
): Promise<Redrive | null> {
  checkRefusals(preview, outOfOrder)
  if (preview.running !== null || preview.deadLetters === 0) {
    return preview.running
  }

  // Audit first because a redrive can't be undone, and the database could fail after it starts.
  const { consumer, queueArn, deadLetterQueueArn, deadLetters } = preview
  const details = { consumer, queueArn, deadLetters, outOfOrder }
  await auditConsumerRetry(context.database, context.schema, details, { actor, reason, request })

  const task = await usingSqs(context, preview, (sqs) => startTask(sqs, preview))
  return { queueArn, deadLetterQueueArn, startedAtMs: task.startedAtMs }
}

/** @throws OutboxError if the redrive failed or was canceled, or if a call to SQS fails */
export async function readRetryProgress(context: Pick<RetryContext, 'sqs'>, redrive: Redrive): Promise<RetryProgress> {
  const tasks = await usingSqs(context, redrive, (sqs) => sqs.listTasks(redrive.deadLetterQueueArn))
  const task = tasks.find(({ startedAtMs }) => startedAtMs === redrive.startedAtMs)
  if (task === undefined || !(isRunning(task) || task.status === 'COMPLETED')) {
    throw new OutboxError('RedriveFailed', describeFailedRedrive(task, redrive))
  }
  return { moved: task.movedMessages, isFinished: !isRunning(task) }
}

/**
 * Waits until a redrive ends, and returns the number of messages that it moved.
 *
 * @throws OutboxError if the redrive failed or was canceled, or if a call to SQS fails
 */
export async function followRetry(
  context: Pick<RetryContext, 'sqs'>,
  redrive: Redrive,
  onProgress: (moved: number) => void,
): Promise<number> {
  for (;;) {
    const { moved, isFinished } = await readRetryProgress(context, redrive)
    if (isFinished) {
      return moved
    }
    onProgress(moved)
    await systemClock.sleep(POLL_INTERVAL_MS)
  }
}

function findQueueRefusals(
  { address, isAbandoned }: ConsumerQueue,
  sourceUrls: readonly string[],
  runningTask: MoveTask | undefined,
): RetryRefusal[] {
  const refusals: RetryRefusal[] = []
  const otherQueueUrls = sourceUrls.filter((url) => !isSameQueue(url, address))
  if (otherQueueUrls.length > 0) {
    refusals.push({ cause: 'shared-dead-letter-queue', otherQueueUrls })
  }
  if (isAbandoned) {
    refusals.push({ cause: 'removed-consumer' })
  }
  if (runningTask?.destinationArn !== undefined && !isSameQueue(runningTask.destinationArn, address)) {
    refusals.push({ cause: 'other-redrive', destinationArn: runningTask.destinationArn })
  }
  return refusals
}

/** Starts a task and returns it as soon as SQS lists it. */
async function startTask(sqs: RedriveClient, preview: RetryPreview): Promise<MoveTask> {
  const { queueArn, deadLetterQueueArn, lastRedriveAtMs } = preview
  const findNewTask = async (): Promise<MoveTask | undefined> =>
    (await sqs.listTasks(deadLetterQueueArn)).findLast(
      ({ startedAtMs, destinationArn = queueArn }) => startedAtMs > lastRedriveAtMs && destinationArn === queueArn,
    )

  try {
    await sqs.startTask(deadLetterQueueArn, queueArn)
  } catch (error) {
    // SQS rejects a second task, so the call fails if its first response was lost or another operator was faster.
    const task = await findNewTask().catch(() => undefined)
    if (task === undefined) {
      throw error
    }
    return task
  }

  const endMs = systemClock.nowMs() + LISTING_TIMEOUT_MS
  while (systemClock.nowMs() < endMs) {
    const task = await findNewTask()
    if (task !== undefined) {
      return task
    }
    await systemClock.sleep(POLL_INTERVAL_MS)
  }
  throw new OutboxError('RedriveFailed', describeFailedRedrive(undefined, preview))
}

const isRunning = ({ status }: MoveTask): boolean => status === 'RUNNING' || status === 'CANCELLING'

/** Loads the AWS SDK only now so that other commands start without it. */
async function usingSqs<Result>(
  { sqs: overrides }: Pick<RetryContext, 'sqs'>,
  queues: { readonly queueArn: string; readonly deadLetterQueueArn?: string },
  work: (sqs: RedriveClient) => Promise<Result>,
): Promise<Result> {
  const { RedriveClient } = await import('../../destinations/sqs/redrive.js')
  const sqs = new RedriveClient(
    queues.queueArn,
    (error, call, address) => explainSqsFailure(error, call, address, queues),
    overrides,
  )

  try {
    return await work(sqs)
  } finally {
    sqs.close()
  }
}
