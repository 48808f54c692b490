// The runbook's section for the missed events alarm. The reader takes each value from `outbox status`.
import { expect } from 'vitest'
import type { Check } from '../../../../src/operations/format/checks.js'
import { addSubscriber, DECLARATION_STEP, GUIDE, limitToTypes } from '../event-types.js'
import { parseSectionCommands, readSections } from '../manual.js'
import { nothing, type Reader, type Row, without } from '../row.js'
import type { Shop } from '../shop.js'
import { followReplaySteps, REPLAY_STEPS } from './ordered-replays.js'

const runbook = 'operate/runbook.md'

async function readMissedCheck(shop: Shop): Promise<Check> {
  const { checks } = JSON.parse(await shop.run('outbox status --json')) as { checks: Check[] }
  return checks.find(({ name }) => name === 'missed')!
}

/** Declares a consumer whose check starts now. Returns a function that makes its queue a destination. */
async function declareConsumer(shop: Shop, name: string, afterSeconds = 0): Promise<() => Promise<void>> {
  const types = [{ eventType: 'OrderPlaced', sinceMs: Date.parse(await shop.now()) }]
  const declaration = { installation: 'shop', afterSeconds, consumers: [{ name, types }], removed: [] }
  const declare = () =>
    shop.database.query('UPDATE outbox.meta SET expected_consumers = $1', [JSON.stringify(declaration)])
  await declare()

  return async () => {
    await shop.deploy({ [name]: shop.targets.destinationOf(name) })
    // The shop's deployments remove the declaration because its configuration has no alarms.
    await declare()
  }
}

/** Makes `stock` lose events between handled ones. Returns the lost events. */
async function loseEvents(shop: Shop) {
  const addDestination = await declareConsumer(shop, 'stock')

  await shop.targets.disableRule('stock', 'bus')
  const lost = await shop.writeBacklog({ type: 'OrderPlaced', destination: 'bus' })
  await shop.deliver()
  await shop.now()
  await shop.targets.addRule('stock', 'bus')

  const { diagnostic } = await readMissedCheck(shop)
  expect(diagnostic).toMatchObject({ cause: 'events-missed', count: lost.length })
  const { fromMs, untilMs } = (diagnostic as Extract<Check['diagnostic'], { cause: 'events-missed' }>).groups[0]!
  return { lost, addDestination, from: new Date(fromMs).toISOString(), until: new Date(untilMs).toISOString() }
}

const expectCleared = (shop: Shop) => async () => expect(await readMissedCheck(shop)).toMatchObject({ ok: true })

const findMissedReplay = ({ commands }: Reader) => commands.find(({ code }) => code.includes('--missed-by'))!.code

/** The reader runs this command later, in place of the replay in `REPLAY_STEPS`. */
const DEFER_MISSED_REPLAY = [/outbox replay --missed-by/, nothing] as const

export const missedEventsRows: readonly Row[] = [
  {
    title: 'the events that a consumer missed are replayed to its queue',
    section: [`${runbook}#Missed events`, REPLAY_STEPS],
    async cause(shop) {
      const { from, addDestination } = await loseEvents(shop)
      // This subscriber has no records of the events, so a replay to the bus would apply them.
      await shop.targets.subscribeToBus('search')

      return {
        values: { '<consumer>': 'stock', '<target>': 'stock', '<from>': from },
        prose: [
          DEFER_MISSED_REPLAY,
          ...followReplaySteps({
            isOrdered: false,
            addDestination,
            replay: (reader) => reader.run(findMissedReplay(reader)),
          }),
        ],
        afterwards: expectCleared(shop),
      }
    },
  },
  {
    title: 'the events that a FIFO consumer missed are replayed in order while another destination has a backlog',
    section: [`${runbook}#Missed events`, `${runbook}#Skipped events`, REPLAY_STEPS],
    async cause(shop) {
      const addDestination = await declareConsumer(shop, 'mail')
      const mail = shop.consumer('mail')
      // Messages sent before the fix never reach the consumer.
      mail.isRunning = false
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'ordered' })

      const fix = async () => {
        await mail.purge()
        mail.isRunning = true
      }
      // The shop's other events are still queued at the paused archive.
      const replay = async (reader: Reader) => {
        expect(reader.text).toContain('Replace `--from` with `--destination`')
        await reader.run(findMissedReplay(reader).replace('--from "<from>"', '--destination ordered'))
      }

      return {
        values: { '<name>': 'ordered', '<consumer>': 'mail', '<target>': 'mail' },
        prose: [DEFER_MISSED_REPLAY, ...followReplaySteps({ isOrdered: true, fix, addDestination, replay })],
        afterwards: expectCleared(shop),
      }
    },
  },
  {
    title: 'a new, miswired consumer missed events before and after its check started',
    section: `${runbook}#Early events`,
    async cause(shop) {
      const search = await addSubscriber(shop, 'search', 'bus', { OrderPlaced: 'apply' })
      await shop.targets.disableRule('search', 'bus')
      // Move the earlier deliveries out of the one-hour grace period.
      await shop.database.query(`UPDATE outbox.receipts SET at = at - ${shop.database.dialect.ms(2 * 3_600_000)}`)
      await shop.work()
      const addDestination = await declareConsumer(shop, 'search', 3600)
      await shop.work()

      // Follow "Missed events" up to the dry run. The paused archive has a backlog, so "Skipped events" also applies.
      await shop.targets.setEvents('search', ['OrderPlaced'])
      await addDestination()
      await shop.work()
      const commands = parseSectionCommands(readSections().get(`${runbook}#Missed events`)!)
      const { code } = commands.find((command) => command.code.startsWith('outbox replay'))!
      const repair = code.replace('--from "<from>"', '--destination bus').replaceAll(/<consumer>|<target>/g, 'search')
      const preview = await shop.run(`${repair} --dry-run`)
      const [, from = '', until = '', example] = /warning: .* between (\S+) and (\S+),.* such as ([\w-]+)/.exec(
        preview,
      )!

      return {
        values: { '<source>': 'bus', '<target>': 'search', '<type>': 'OrderPlaced', '<from>': from, '<until>': until },
        prose: [
          [
            /Check the consumer's data for that event/,
            () => expect(search.effects.map(({ id }) => id)).not.toContain(example),
          ],
          [/Continue with the `--missed-by` replay/, () => shop.run(repair)],
        ],
        intended: limitToTypes('search', 'OrderPlaced'),
      }
    },
  },
  {
    title: 'events look missed because a release renamed an inbox',
    section: `${GUIDE}#Rename a subscriber`,
    async cause(shop) {
      await declareConsumer(shop, 'stock')
      const stock = shop.consumer('stock')
      stock.inboxName = 'inventory'
      await shop.write({ type: 'OrderPlaced', destination: 'bus' })
      await shop.deliver()
      await shop.now()
      expect(await readMissedCheck(shop)).toMatchObject({ ok: false })

      // The reader keeps the declared name.
      return {
        values: { '<old name>': 'inventory', '<new name>': 'stock' },
        prose: [
          DECLARATION_STEP,
          [/Stop the consumer/, () => (stock.isRunning = false)],
          [/Deploy the consumer/, () => Object.assign(stock, { inboxName: 'stock', isRunning: true })],
        ],
        async afterwards() {
          await expectCleared(shop)()
          await shop.run('outbox replay --destination bus --reason "another subscriber has lost its data"')
        },
      }
    },
  },
  {
    title: 'the loss of events that a consumer missed is accepted',
    section: 'operate/consumer-failures.md#Accept a loss',
    async cause(shop) {
      const { lost, from, until } = await loseEvents(shop)
      // These events are waiting in the consumer's queue when the reader accepts the loss.
      shop.consumer('stock').isRunning = false

      return {
        values: { '<consumer>': 'stock', '<from>': from, '<until>': until },
        async afterwards() {
          shop.consumer('stock').isRunning = true
          await shop.deliver()
          await expectCleared(shop)()
        },
        intended: (event) => (lost.includes(event) ? without(event.consumers, 'stock') : event.consumers),
      }
    },
  },
]
