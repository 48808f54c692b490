// Measures how long valid events wait among and behind many rejected events, compared with a run without rejections.
import { randomUUID } from 'node:crypto'
import { withTools, type RunTools } from '../../scripts/support/cleanup.js'
import { waitFor } from '../../scripts/support/poll.js'
import type { PlainSql } from '../../src/local/server/contract.js'
import { PAYLOAD } from '../../test/support/load/workload.js'
import {
  startKafkaReceiver,
  startRabbitmqReceiver,
  createSqsReceiver,
  UNWANTED,
  startWebhookReceiver,
  type RejectingReceiver,
} from '../support/rejecting-receivers.js'
import { startRelayProcesses } from '../support/relay-processes.js'
import { startRigStack, type RigStack } from '../../test/support/load/stack.js'
import { interleave, type Result, type Suite, type SuiteContext } from '../support/suite.js'

/** The number of unwanted events between acceptable events, and the number of acceptable events at the end. */
const SPACING = 100

interface Scenario {
  readonly bench: RigStack
  readonly sql: PlainSql
  readonly receiver: RejectingReceiver
  readonly unwanted: number
}

interface DrainResult {
  readonly longestWaitSeconds: number
  /** The ids of the acceptable events and of the unwanted ones. */
  readonly acceptableIds: readonly string[]
  readonly unwantedIds: readonly string[]
}

export const suite: Suite = async (context) => {
  const bench = await startRigStack(context, { relays: 0 })
  const sql = await bench.stack.databaseServer.open(bench.stack.description.database)
  context.atEnd(() => sql.close())

  const receivers: Readonly<Record<string, (tools: RunTools) => Promise<RejectingReceiver>>> = {
    webhook: startWebhookReceiver,
    SQS: () => Promise.resolve(createSqsReceiver(bench.stack)),
    RabbitMQ: startRabbitmqReceiver,
    Kafka: startKafkaReceiver,
  }

  const unwanted = context.size(10_000)
  const results: Result[] = []
  for (const [name, start] of Object.entries(receivers)) {
    // Each server stops before the next one starts.
    const measured = await withTools(`rejected, ${name}`, async (tools) =>
      compare(name, { bench, sql, receiver: await start(tools), unwanted }, { ...context, ...tools }),
    )
    results.push(...measured)
  }
  return results
}

async function compare(name: string, scenario: Scenario, context: SuiteContext): Promise<readonly Result[]> {
  const { receiver, unwanted } = scenario
  const rejectingRuns: DrainResult[] = []
  const { rejects, accepts } = await interleave(context, {
    accepts: async () => (await drain('accepts', scenario, context)).longestWaitSeconds,
    async rejects() {
      const drained = await drain('rejects', scenario, context)
      rejectingRuns.push(drained)
      return drained.longestWaitSeconds
    },
  })

  const copies = new Map<string, number>()
  for (const body of await receiver.read()) {
    const { id } = JSON.parse(body) as { readonly id: string }
    copies.set(id, (copies.get(id) ?? 0) + 1)
  }

  const missing = rejectingRuns.flatMap(({ acceptableIds }) => acceptableIds).filter((id) => !copies.has(id))
  if (missing.length > 0) {
    throw new Error(`${name} lacks ${missing.length} events that were recorded as delivered`)
  }

  const countDuplicates = (ids: readonly string[]): number =>
    ids.reduce((sum, id) => sum + (copies.get(id) ?? 1) - 1, 0)
  const getMaxDuplicates = (kind: 'acceptableIds' | 'unwantedIds'): number =>
    Math.max(...rejectingRuns.map((run) => countDuplicates(run[kind])))

  const measure = `${name}, longest wait beside ${unwanted.toLocaleString('en-US')} events rejected by ${receiver.rejectsBy}`
  return [
    { measure, unit: 's', value: rejects, baseline: { name: 'all accepted', value: accepts } },
    {
      measure: `${name}, duplicates of acceptable events`,
      unit: 'messages',
      value: getMaxDuplicates('acceptableIds'),
      target: { atMost: 0 },
      isGuarantee: true,
    },
    // Only RabbitMQ can deliver a message even though it rejects it.
    ...(name === 'RabbitMQ'
      ? [
          {
            measure: `${name}, duplicates of rejected events in another queue`,
            unit: 'messages',
            value: getMaxDuplicates('unwantedIds'),
          },
        ]
      : []),
  ]
}

/** Commits all events in one transaction and waits until the acceptable events have receipts. */
async function drain(mode: 'rejects' | 'accepts', scenario: Scenario, tools: RunTools): Promise<DrainResult> {
  const { bench, sql, receiver, unwanted } = scenario
  await sql.query('TRUNCATE outbox.queue, outbox.leases, outbox.receipts')
  // Use a new name so that the destination has no failure history.
  const name = `${mode}-${randomUUID().slice(0, 8)}`
  const fleet = await startRelayProcesses({ bench, sql, name, destination: receiver.open(mode), relays: 1 }, tools)

  const interleavedFlags = Array.from(
    { length: unwanted + Math.floor(unwanted / SPACING) },
    (_, n) => n % (SPACING + 1) !== SPACING,
  )
  const trailingFlags = Array.from({ length: SPACING }, () => false)
  const events = [...interleavedFlags, ...trailingFlags].map((isUnwanted, n) => ({
    id: randomUUID(),
    isUnwanted,
    ...receiver.label(n, isUnwanted),
  }))

  const rows = events.map(
    ({ id, type, key, isUnwanted }) =>
      `('${id}', '${type}', '${key}', '["${isUnwanted ? UNWANTED : 'fine'}", "${PAYLOAD.text}"]')`,
  )
  await sql.query(`INSERT INTO outbox.events (id, event_type, ordering_key, payload) VALUES ${rows.join()}`)
  const committedMs = Date.now()

  const acceptableIds = events.filter(({ isUnwanted }) => !isUnwanted).map(({ id }) => id)
  let receipts: readonly { readonly at: Date }[] = []
  await waitFor(`the acceptable events at ${name}`, { seconds: 300 }, async () => {
    receipts = await bench.query<{ at: Date }>('SELECT at FROM outbox.receipts WHERE event_id = ANY ($1)', [
      acceptableIds,
    ])
    return receipts.length === acceptableIds.length
  })

  await fleet.stop()
  return {
    longestWaitSeconds: (Math.max(...receipts.map(({ at }) => at.getTime())) - committedMs) / 1000,
    acceptableIds,
    unwantedIds: events.filter(({ isUnwanted }) => isUnwanted).map(({ id }) => id),
  }
}
