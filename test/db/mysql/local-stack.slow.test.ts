import { chmod, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import mysql from 'mysql2/promise'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { buildStackEnvironment } from '../../../src/local/setup/environment.js'
import { findMysqld } from '../../../src/local/mysql/mysqld.js'
import { startMysql } from '../../../src/local/mysql/server.js'
import type { LocalStackDescription, LocalState } from '../../../src/local/stack.js'
import { sumLocalBacklog, outboxClients } from '../../support/local-stack/outbox-clients.js'
import { discardLocalProcesses, startLocalProcess } from '../../support/local-stack/local-process.js'
import { runOutbox } from '../../support/commands/outbox-command.js'
import { listDescendants, stillAlive } from '../../support/commands/leftovers.js'

const hasMysqld = await findMysqld().then(
  () => true,
  () => false,
)

describe.skipIf(!hasMysqld)('a local stack on MySQL (needs mysqld on the PATH)', () => {
  let directory: string
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'outbox-stack-test-'))
    // When started by root, MySQL runs as another user who needs access to the directory.
    await chmod(directory, 0o755)
  })
  afterAll(async () => {
    await discardLocalProcesses()
    await rm(directory, { recursive: true, force: true })
  })

  /** Inserts an event using plain SQL, as a service in any language would. */
  const insert = async ({ databaseUrl }: LocalStackDescription, destination: string, payload: string) => {
    const connection = await mysql.createConnection(databaseUrl)
    const sql = 'INSERT INTO outbox.events (event_type, destination, payload) VALUES (?, ?, ?)'
    await connection.query(sql, ['OrderPlaced', destination, payload])
    await connection.end()
  }

  it(
    'delivers an event written with plain SQL and stops its child processes on exit',
    { timeout: 400_000 },
    async () => {
      const local = await startLocalProcess('--engine', 'mysql')
      const childProcesses = listDescendants(local.pid)
      expect(childProcesses.map(({ command }) => command)).toContain('mysqld')

      const clients = outboxClients(local.description)
      await insert(local.description, 'queue', '{"orderId": 7}')
      expect((await clients.take('queue', 1))[0]).toContain('"data":{"orderId": 7}')

      clients.destroy()
      const status = await runOutbox(['status', '--json'], buildStackEnvironment(local.description))
      expect(status).toMatchObject({ code: 0, err: '' })
      expect(await local.end('SIGTERM')).toEqual({ code: 0, signal: null })
      await expect.poll(() => stillAlive(childProcesses)).toEqual([])
      expect(await local.leftovers()).toEqual([])
    },
  )

  it('keeps the database with --data even after all its processes are killed', { timeout: 400_000 }, async () => {
    const options = ['--engine', 'mysql', '--relays', '0', '--data', join(directory, 'data')]
    const first = await startLocalProcess(...options)
    await insert(first.description, 'nowhere', '{"orderId": 8}')
    // Include the server and the shell that would otherwise stop it.
    for (const { pid } of [...listDescendants(first.pid), first]) {
      try {
        process.kill(pid, 'SIGKILL')
      } catch (error) {
        // A process may exit as soon as an earlier one is killed.
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') {
          throw error
        }
      }
    }

    const second = await startLocalProcess(...options)
    const state = (await (await fetch(`${second.description.endpoint}/_local/state`)).json()) as LocalState
    expect(sumLocalBacklog(state)).toEqual({ due: 1, failed: 0 })
    expect(await second.end('SIGTERM')).toEqual({ code: 0, signal: null })
    expect(await second.leftovers()).toEqual([])
  })

  it('masks the --mysql-url password in the output of outbox local', { timeout: 400_000 }, async () => {
    const server = await startMysql()
    onTestFinished(() => server.stop())
    const { code, err } = await runOutbox(['local', '--relays', '0', '--mysql-url', server.url(''), '--', 'true'])

    expect(err).toContain(`database  mysql://root:***@127.0.0.1:${server.port}/service`)
    expect(code).toBe(0)
  })
})
