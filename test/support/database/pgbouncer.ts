import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll } from 'vitest'
import { pickFreePort } from '../../../scripts/support/ports.js'
import { resolveServerIdentity, resolveTemporaryRoot } from '../../../src/local/server/identity.js'

/** Starts the `pgbouncer` on the PATH in transaction mode, in front of one database, until the file's last test. */
export async function startPgBouncer(
  databaseUrl: string,
): Promise<{ readonly url: string; readonly socketDirectory: string }> {
  const target = new URL(databaseUrl)
  const identity = await resolveServerIdentity(undefined)
  const directory = await mkdtemp(path.join(await resolveTemporaryRoot(identity), 'outbox-pgbouncer-'))
  await chmod(directory, 0o777)

  const port = await pickFreePort()
  await writeFile(path.join(directory, 'users.txt'), `"${target.username}" "any"\n`)
  // With round robin, consecutive transactions of one client run in different sessions.
  const config = `[databases]
${target.pathname.slice(1)} = host=127.0.0.1 port=${target.port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir = ${directory}
auth_type = scram-sha-256
auth_file = users.txt
pool_mode = transaction
server_round_robin = 1
`
  await writeFile(path.join(directory, 'pgbouncer.ini'), config)

  const child = spawn('pgbouncer', ['pgbouncer.ini'], {
    ...identity,
    cwd: directory,
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  afterAll(async () => {
    if (child.kill('SIGKILL')) {
      await once(child, 'exit')
    }
    await rm(directory, { recursive: true })
  })

  await new Promise<void>((resolve, reject) => {
    let log = ''
    child.stderr.on('data', (data) => {
      log += String(data)
      if (log.includes('process up')) {
        resolve()
      }
    })
    child.on('error', reject).on('exit', () => reject(new Error(`PgBouncer ended: ${log}`)))
  })
  return { url: `postgres://${target.username}:any@127.0.0.1:${port}${target.pathname}`, socketDirectory: directory }
}
