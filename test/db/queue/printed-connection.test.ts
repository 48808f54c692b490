import { expect, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { readConnection, toConnectionFlags } from '../../../src/cli/options/connection.js'
import { formatConnectionFlags } from '../../../src/operations/format/command-line.js'
import { readOperatorPauses } from '../../../src/store/actions/pause.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('printed_connection')

const connect = (url: string) => readConnection({ databaseUrl: url, timeout: 60 }, fakeTerminal())

test.each([
  ['postgres://ann:hunter2@db/shop?sslmode=require&unknown=hunter2', "'postgres://ann@db:5432/shop?sslmode=require'"],
  ['mysql://db/shop?user=ann&password=hunter2&port=3307', 'mysql://ann@db:3307/shop'],
  ['postgres://ann@db/shop?auth=iam', "'postgres://ann@db:5432/shop?auth=iam'"],
])("the console's commands for %s keep what they need to connect, but no password", (url, printed) => {
  expect(formatConnectionFlags(toConnectionFlags(connect(url)))).toBe(`--database-url ${printed}`)
})

test('a printed URL takes its password only from a variable that names the same database', () => {
  const databaseUrl = 'postgres://ann@db:5432/shop'
  const readUrl = (variable: string) =>
    readConnection({ databaseUrl, timeout: 60 }, fakeTerminal({ environment: { OUTBOX_DATABASE_URL: variable } }))
      .databaseOptions

  expect(readUrl('postgres://ann:hunter2@db/shop')).toMatchObject({ url: 'postgres://ann:hunter2@db/shop' })
  expect(readUrl('postgres://ann:hunter2@staging/shop')).toMatchObject({ url: databaseUrl })
})

test('a printed command changes the outbox that it names, and says which one that is', async () => {
  await rig.clear(['a'], [{ eventType: '*', to: 'a' }])
  const { url = '' } = toConnectionFlags(connect(rig.url))
  const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: rig.url, OUTBOX_SCHEMA: 'other' } })

  await runCli(['pause', 'a', '--reason', 'test', '--database-url', url, '--schema', 'outbox'], terminal)

  expect(await readOperatorPauses(rig.executor, 'outbox')).toMatchObject([{ destination: 'a' }])
  expect(terminal.fullErrText()).toBe(`outbox: using schema outbox in ${connect(rig.url).address}\n`)
})
