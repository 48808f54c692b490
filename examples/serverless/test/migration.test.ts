import { expect, test } from 'vitest'
import { migrations } from '../src/migration/migrations.js'
import { startShop } from './local-shop.js'

const shop = await startShop()

test('applies each migration once, even if it runs twice at once', async () => {
  migrations['998-new'] = ['CREATE TABLE notes (text text)']
  const runs = await Promise.all([shop.migrate(), shop.migrate()])

  expect(runs.flatMap(({ applied }) => applied)).toEqual(['998-new'])
})

test('changes nothing if a statement fails', async () => {
  migrations['999-broken'] = ['DELETE FROM stock', 'SELECT * FROM missing']
  await expect(shop.migrate()).rejects.toThrow('"missing" does not exist')
  delete migrations['999-broken']

  expect(await shop.query('SELECT sku FROM stock')).toEqual([{ sku: 'book' }])
})

test('accepts the schema of a later version, as after a rollback', async () => {
  await shop.query("INSERT INTO shop_migrations VALUES ('999-later')")

  expect(await shop.migrate()).toEqual({ applied: [] })
})

test.each([
  ['orders', 'stock'],
  ['orders', 'outbox.events'],
  ['stock', 'orders'],
  ['stock', 'outbox.events'],
] as const)('the %s user cannot read %s', async (user, table) => {
  await expect(shop.query(`SELECT * FROM ${table}`, user)).rejects.toThrow('permission denied')
})
