import { afterEach, beforeEach, expect, test } from 'vitest'
import { sqlStateOf } from '../races/sessions.js'
import { emptyOutbox, writeEvents } from '../../support/database/mysql-writers.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('imports')
await rig.reset(['a'], [{ eventType: '*', to: 'a' }])
const [importer, bystander] = [await rig.openSession(), await rig.openSession()]
await bystander.query('SET innodb_lock_wait_timeout = 1')

/** InnoDB locks gaps at index page boundaries, so these keys fill many pages and interleave with other owners' keys. */
const buildEvents = (owner: string, field: string) =>
  Array.from({ length: 600 }, (_, n) => ({ [field]: `${n}-${owner}`.padEnd(250, '.') }))

beforeEach(() => emptyOutbox(rig))
afterEach(() => importer.query('ROLLBACK'))

test.each([
  ['READ COMMITTED', 'used', 'orderingKey'],
  ['REPEATABLE READ', 'used', 'orderingKey'],
  ['SERIALIZABLE', 'used', 'orderingKey'],
  ['REPEATABLE READ', 'new', 'idempotencyKey'],
  ['READ COMMITTED', 'used', 'idempotencyKey'],
  ['REPEATABLE READ', 'used', 'idempotencyKey'],
])(
  "under %s, an uncommitted bulk write with %s %s values doesn't block other writers",
  async (isolation, age, field) => {
    const imported = buildEvents('import', field)
    if (age === 'used') {
      await writeEvents(importer, imported)
    }
    await importer.query(`SET TRANSACTION ISOLATION LEVEL ${isolation}`)
    await importer.query('BEGIN')
    await writeEvents(importer, imported)

    expect(await sqlStateOf(writeEvents(bystander, buildEvents('other', field)))).toBe('ok')
  },
)

test("an uncommitted bulk write that uses each new ordering key twice doesn't block other writers", async () => {
  await importer.query('BEGIN')
  await writeEvents(importer, buildEvents('import', 'orderingKey'))
  await writeEvents(importer, buildEvents('import', 'orderingKey'))

  expect(await sqlStateOf(writeEvents(bystander, buildEvents('other', 'orderingKey')))).toBe('ok')
})

test("writing events with a new or existing ordering key doesn't change LAST_INSERT_ID()", async () => {
  await importer.query('DO LAST_INSERT_ID(41)')
  await importer.write('A', 'k', 2)
  await writeEvents(importer, [{ orderingKey: 'k' }, { orderingKey: 'other' }])

  expect(await importer.query('SELECT LAST_INSERT_ID() = 41 AS kept')).toEqual([{ kept: 1 }])
})
