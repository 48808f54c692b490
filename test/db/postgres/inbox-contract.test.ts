import { createDataApiDatabase } from '../../../src/client/drivers/data-api.js'
import { startServiceDatabase } from '../../support/database/service-database.js'
import { describeInbox } from '../contracts/inbox-contract.js'

const { server, client, resourceArn } = await startServiceDatabase()
const user = `service_${server.database}`
await server.db.query(`ALTER ROLE ${user} SET lock_timeout = '5s'`)

describeInbox({
  engine: 'postgres',
  owner: createDataApiDatabase({
    client,
    resourceArn,
    secretArn: server.secretFor('postgres'),
    database: server.database,
  }),
  user,
  connect: () => server.db.connect(user),
})
