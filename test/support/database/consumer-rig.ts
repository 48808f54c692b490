import { beforeEach } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { declareConsumers } from '../../../src/operations/install/declare-consumers.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { writeConsumerDeclaration } from '../../../src/store/monitor/consumer-store.js'
import { fakeTerminal } from '../commands/fake-terminal.js'
import { recordFailure } from './consumer-failures.js'
import { installEmptyInbox } from './pruning.js'
import { delivered, startQueueRig } from './queue-rig.js'

/**
 * Starts an outbox whose `Placed` events go to the `stock` consumer's own destination, and whose `Paid` events go to a
 * bus that the `email` consumer subscribes to. An event counts as missed after an hour.
 */
export async function startConsumerRig(name: string) {
  const rig = await startQueueRig(name)
  const database = rig.executor as SqlDatabase
  const url = rig.engine === 'mysql' ? new URL('outbox', rig.url).href : rig.url

  const declare = (consumers: Record<string, string[]>) =>
    declareConsumers(
      { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) },
      'shop',
      { consumers, afterSeconds: 3600 },
    )

  beforeEach(async () => {
    const routes = [
      { eventType: 'Placed', to: 'stock' },
      { eventType: 'Both', to: ['stock', 'bus'] },
      { eventType: '*', to: 'bus' },
    ]
    await rig.clear(['stock', 'bus'], routes)
    await installEmptyInbox(rig.engine, rig)
    await writeConsumerDeclaration(database, 'outbox', null)
    await declare({ stock: ['Placed', 'Both'], email: ['Paid', 'Both'] })
  })

  async function outbox(...args: string[]) {
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })
    const code = await runCli(args, terminal)
    return { code, out: terminal.outText(), err: terminal.errText() }
  }

  async function list(...args: string[]) {
    const { out, err } = await outbox('list', '--limit', 'all', '--oldest', '--json', ...args)
    if (out === '') {
      throw new Error(err)
    }
    return (
      JSON.parse(out) as {
        events: {
          id: string
          destination?: string
          consumers: { name: string; state: string }[]
        }[]
      }
    ).events
  }

  return {
    ...rig,
    declare,
    outbox,
    list,
    /** Runs a command on the `stock` consumer's events. */
    change: (command: string, ...args: string[]) =>
      outbox(command, '--consumer', 'stock', ...args, '--reason', 'a test'),

    deliver: async (type = 'Placed', count = 1, key: string | null = null): Promise<string[]> => {
      const ids = await rig.write(type, key, count)
      for (const destination of ['stock', 'bus']) {
        for (let events = await rig.claim(destination); events.length > 0; events = await rig.claim(destination)) {
          await rig.settle(destination, events, delivered)
        }
      }
      return ids
    },

    fail: (id: string | undefined, fields: object = {}) => recordFailure(rig, id, fields),

    /** Inserts inbox rows with these replay IDs, which all have the same time. */
    record: async (id: string | undefined, replayIds: readonly string[] = [''], consumer = 'stock'): Promise<void> => {
      const rows = replayIds.map((replayId) => `('${consumer}', '${id}', '${replayId}')`)
      await rig.query(`INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES ${rows.join()}`)
    },

    readInbox: async (id: string | undefined): Promise<string[]> => {
      const rows = await rig.query<{ replay_id: string }>(
        'SELECT replay_id FROM outbox.inbox_events WHERE event_id = $1',
        [id],
      )
      return rows.map((row) => row.replay_id).toSorted()
    },

    /** Returns each event's state at the `stock` consumer, as `outbox list` shows it. */
    readStates: async (ids: readonly (string | undefined)[]): Promise<(string | undefined)[]> => {
      const events = await list()
      const findOutcomes = (id: string | undefined) =>
        events.filter((row) => row.id === id).flatMap((row) => row.consumers)
      return ids.map((id) => findOutcomes(id).find((outcome) => outcome.name === 'stock')?.state)
    },
  }
}
