// This test needs a separate server because it removes outbox_writer, which all outboxes on a server share.
import { expect, test } from 'vitest'
import { createOutbox } from '../../src/client/drivers/data-api.js'
import { newServiceTeam } from '../support/deployment/service-team.js'
import { startShopAccount } from '../support/deployment/shop-account.js'
import { blocksBelow } from '../support/commands/manual-steps.js'

const account = await startShopAccount()
const isPostgres = account.engine === 'postgres'

test('a service can write events if the documented SQL granted it outbox_writer before the outbox was installed', async () => {
  const team = await newServiceTeam(account)
  const { role, database } = team.app
  await team.query(isPostgres ? 'ALTER ROLE outbox_writer RENAME TO earlier_writer' : 'DROP ROLE outbox_writer')

  const blocks = blocksBelow('docs/guide/existing-app.md', '## Create roles in your migrations', 'sql')
  const [postgres, mysql] = blocks.map((sql) => sql.split(';\n').slice(0, -1))

  // A second stage of the cluster finds the roles.
  for (const _ of ['first stage', 'second stage']) {
    for (const sql of (isPostgres ? postgres : mysql)!) {
      await team.asMaster(sql.replace('shop_orders', role))
    }
  }

  const schema = `${team.name}_outbox`
  expect(await account.outbox('migrate', '--database', database, '--schema', schema)).toMatchObject({ code: 0 })
  const stack = team.newStack()
  expect(await team.deploy(stack, { inbox: 'off' })).toBeUndefined()

  const events = [{ eventType: 'OrderChanged', payload: {} }]
  expect(await team.serviceOf(stack).transaction((tx) => createOutbox({ schema }).write(tx, events))).toHaveLength(1)
})
