import { afterAll } from 'vitest'
import { createRdsDataClient } from '../../../src/client/drivers/data-api.js'
import { createDataApiDatabase } from '../../../src/db/data-api/database.js'
import { describeInbox, INBOX_SCHEMA } from '../contracts/inbox-contract.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const api = await startMysqlDataApi([INBOX_SCHEMA])
const { database, resourceArn } = api
const client = createRdsDataClient(api.clientConfig)
const user = `consumer_${database.slice(-8)}`
await api.query(`CREATE USER ${user} IDENTIFIED BY 'any'`)
afterAll(async () => {
  client.destroy()
  await api.query(`DROP USER ${user}`)
})

describeInbox({
  engine: 'mysql',
  owner: createDataApiDatabase({ client, resourceArn, secretArn: api.secretFor('root'), database }),
  user,
  connect: async () => {
    const connection = await api.connect({ user })
    await connection.query("SET SESSION innodb_lock_wait_timeout = 5, sql_mode = ''")
    return connection
  },
})
