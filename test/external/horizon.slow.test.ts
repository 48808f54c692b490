import { once } from 'node:events'
import { appendFile } from 'node:fs/promises'
import pg from 'pg'
import { expect, onTestFinished, test } from 'vitest'
import { queueRig } from '../support/database/queue-rig.js'
import { startTwoPhaseServer } from '../support/database/two-phase-server.js'

// Use a separate server because these holders would block vacuum for other tests.
const server = await startTwoPhaseServer()
const rig = queueRig(server.url())
const [files] = await rig.query<{ hba_file: string }>('SHOW hba_file')
await appendFile(files!.hba_file, '\nhost replication postgres 127.0.0.1/32 trust\n')
await rig.query('SELECT pg_reload_conf()')
await rig.reset([], [])

const listHolders = () => rig.store.horizonHolders({ seconds: 0, transactions: 0 })

test('horizonHolders() returns the name of a prepared transaction that blocks vacuum', async () => {
  const session = await rig.openSession()
  await session.query('BEGIN')
  await session.query("PREPARE TRANSACTION 'forgotten'")

  expect(await listHolders()).toContainEqual(
    expect.objectContaining({ kind: 'prepared-transaction', name: 'forgotten' }),
  )
})

test.each([
  ['by application name if the standby has no slot', { kind: 'standby', application: 'reports' }, ''],
  [
    'by slot name if the standby uses a replication slot',
    { kind: 'replication-slot', name: 'reports' },
    'SLOT reports',
  ],
])('horizonHolders() identifies a hot standby that blocks vacuum %s', async (_, expected, slot) => {
  if (slot !== '') {
    await rig.query("SELECT pg_create_physical_replication_slot('reports')")
  }
  const [now] = await rig.query<{ lsn: string; xid: string }>(
    'SELECT pg_current_wal_flush_lsn() AS lsn, txid_current() AS xid',
  )

  const standby = new pg.Client(`${server.url()}?replication=true&application_name=reports`)
  standby.on('error', () => undefined)
  await standby.connect()
  onTestFinished(() => standby.end())
  standby.query(`START_REPLICATION ${slot} ${now!.lsn}`).catch(() => undefined)
  await once(standby.connection, 'replicationStart')

  // This is a CopyData message ('d') with hot standby feedback ('h'): a clock, then xmin and catalog_xmin with their
  // epochs.
  const message = Buffer.alloc(30)
  message.write('d', 0)
  message.writeInt32BE(29, 1)
  message.write('h', 5)
  message.writeUInt32BE(Number(now!.xid), 14)

  standby.connection.stream.write(message)
  await expect.poll(listHolders).toContainEqual(expect.objectContaining(expected))
})
