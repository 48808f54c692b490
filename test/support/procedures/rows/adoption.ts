// Procedures for a service that writes to an adopted table.
import type { Incident, Reader, Row } from '../row.js'
import type { Shop } from '../shop.js'

const PENDING = '--pending "sent_at IS NULL"'
const MARK = '--mark "sent_at = now()"'

/** Makes the service write to the `messages` table and adopts it with these options. */
async function adoptTable(shop: Shop, options: string) {
  const { query, isMysql } = shop.database
  const time = isMysql ? 'datetime(3)' : 'timestamptz'
  await query(`CREATE TABLE messages (id serial PRIMARY KEY, type varchar(50), aggregate_id varchar(50), ordering_key varchar(50),
    destination varchar(50), available_at ${time}, payload json, sent_at ${time})`)

  const table = {
    name: 'messages',
    typeColumn: 'type',
    adopt: (extraOptions: string) => {
      const identityMappings = ['ordering_key', 'destination', 'available_at']
        .map((column) => `${column}=${column}`)
        .join(' ')
      return shop.run(
        `outbox adopt --table ${table.name} --map event_type=${table.typeColumn} ${identityMappings} ${extraOptions}`,
      )
    },
    undo: () => shop.run(`outbox adopt --undo --table ${table.name}`),
    lastId: async () => (await query<{ id: number }>('SELECT max(id) AS id FROM messages'))[0]!.id,
    async loseTriggers() {
      const sql = `SELECT trigger_name AS name FROM information_schema.triggers WHERE event_object_table = 'messages'`
      if (isMysql) {
        for (const { name } of await query<{ name: string }>(sql)) {
          await query(`DROP TRIGGER \`${name}\``)
        }
      } else {
        await query('ALTER TABLE messages DISABLE TRIGGER USER')
      }
    },
    /** Repeats the command that `outbox doctor` prints. */
    adoptAgain: async () => shop.run(/outbox adopt --table .*/.exec(await shop.run('outbox doctor'))![0]),
  }

  shop.insert = (events) => shop.insertInto(table.name, table.typeColumn, events)
  await table.adopt(options)
  await shop.work()
  return table
}

const stopAndStart = (shop: Shop): NonNullable<Incident['prose']> => [
  [/stop the service/i, () => (shop.isWriting = false)],
  [/start the service/i, () => (shop.isWriting = true)],
]

/** Returns the options for adopting a table again after a period without triggers. */
const optionsAfterUndo = (options: string, { text }: Reader) =>
  !options.includes(MARK) && /(omit|without) `--pending`/.test(text) ? '' : options

const renamedTable = (kind: string, options: string): Row => ({
  title: `a table adopted ${kind} is renamed`,
  section: 'guide/adopt-a-table.md#The table was dropped or renamed',
  async cause(shop) {
    const table = await adoptTable(shop, options)
    await shop.database.query('ALTER TABLE messages RENAME TO order_messages')
    table.name = 'order_messages'
    return {
      values: { '<old name>': 'messages' },
      prose: [
        ...stopAndStart(shop),
        [/under its new name/, (reader) => table.adopt(optionsAfterUndo(options, reader))],
      ],
    }
  },
})

const missingTrigger = 'guide/adopt-a-table.md#The trigger is missing or disabled'
const changedColumns = 'guide/adopt-a-table.md#The columns have changed'
const ALL_CONSUMERS = ['shipping', 'billing', 'orders', 'mail', 'archive']

async function renameAColumn(shop: Shop) {
  const table = await adoptTable(shop, `${PENDING} ${MARK}`)
  await shop.database.query('ALTER TABLE messages RENAME COLUMN type TO kind')
  table.typeColumn = 'kind'
  return table
}

export const adoptionRows: readonly Row[] = [
  renamedTable('with --pending and --mark', `${PENDING} ${MARK}`),
  renamedTable('with --pending but without --mark', PENDING),
  renamedTable('without a backfill', ''),
  {
    title: 'a table adopted with --mark loses its triggers',
    section: missingTrigger,
    async cause(shop) {
      const table = await adoptTable(shop, `${PENDING} ${MARK}`)
      await table.loseTriggers()
      return { prose: [[/Adopt the table again/, table.adoptAgain]] }
    },
  },
  {
    title: 'a table adopted without --mark loses its triggers',
    section: missingTrigger,
    async cause(shop) {
      const table = await adoptTable(shop, PENDING)
      const lastSent = await table.lastId()
      await table.loseTriggers()
      let lastMissed = lastSent
      const undo = async () => {
        lastMissed = await table.lastId()
        await table.undo()
      }
      return {
        prose: [
          ...stopAndStart(shop),
          [/run `--undo`/, undo],
          [/selects only the missed rows/, () => table.adopt(`--pending "id > ${lastSent} AND id <= ${lastMissed}"`)],
        ],
      }
    },
  },
  {
    title: 'rows that were refused after a column rename are sent individually',
    section: changedColumns,
    async cause(shop) {
      const table = await renameAColumn(shop)
      const sendEach = async ({ commands }: Reader) => {
        const rows = await shop.database.query<{ id: string; kind: string }>(
          `SELECT r.id, m.kind FROM outbox.refused_rows r JOIN messages m ON r.source_id = CONCAT(m.id, '') ORDER BY r.id`,
        )
        for (const { id, kind } of rows) {
          await shop.run(
            `${commands[0]!.code.replace('<number>', id)} --set event_type=${kind} --reason "it was renamed"`,
          )
        }
      }
      return {
        prose: [
          [/with the corrected mapping/, () => table.adopt(`${PENDING} ${MARK}`)],
          [/outbox refused send/, sendEach],
        ],
        reorderedAt: ALL_CONSUMERS,
      }
    },
  },
  {
    title: 'rows that were refused after a column rename are backfilled and the table later loses its triggers',
    section: changedColumns,
    only: /outbox (adopt|refused discard)/,
    async cause(shop) {
      const table = await renameAColumn(shop)
      const sendRefused = async () => {
        const rows = await shop.database.query<{ id: string }>('SELECT source_id AS id FROM outbox.refused_rows')
        await table.adopt(`--pending "id IN (${rows.map(({ id }) => id).join()})" ${MARK}`)
      }
      return {
        prose: [
          [/with the corrected mapping/, () => table.adopt(`${PENDING} ${MARK}`)],
          [/selects the refused rows/, sendRefused],
          [/discard their refused copies/, () => shop.run('outbox refused discard --table messages --reason sent')],
          [/its usual `--pending`/, () => table.adopt(`${PENDING} ${MARK}`)],
        ],
        async afterwards() {
          await table.loseTriggers()
          await shop.work()
          await table.adoptAgain()
        },
        reorderedAt: ALL_CONSUMERS,
      }
    },
  },
  {
    title: 'rows that were already sent are reloaded into an adopted table',
    section: 'guide/adopt-a-table.md#Rows are loaded into the table again',
    async cause(shop) {
      const table = await adoptTable(shop, PENDING)
      return {
        prose: [
          ...stopAndStart(shop),
          [/run `--undo`/, table.undo],
          [/load the rows/, () => shop.insert(shop.committed.slice(0, 10))],
          [/adopt the table again/, (reader) => table.adopt(optionsAfterUndo(PENDING, reader))],
        ],
      }
    },
  },
]
