import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { startQueueRig } from '../support/database/queue-rig.js'

const bin = path.resolve(import.meta.dirname, '../../dist/esm/bin/outbox.js')
const rig = await startQueueRig('interrupted_change')

const WAITING_SQL = `SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`

test.each([
  ['adopt --table old_outbox', 'SIGINT', 'old_outbox'],
  ['doctor --repair --reason test', 'SIGTERM', 'outbox.audit'],
] as const)('outbox %s asks for a rerun if %s terminates it', async (command, signal, lockedTable) => {
  // Give each command something to change, and a lock that keeps it from finishing.
  await rig.reset(['queue'], [{ eventType: '*', to: 'queue' }])
  await rig.query('CREATE TABLE IF NOT EXISTS old_outbox (id serial PRIMARY KEY, event_type text, payload jsonb)')
  await rig.write('Lost')
  await rig.query('DELETE FROM outbox.queue')
  const blocker = await rig.openSession()
  await blocker.query('BEGIN')
  await blocker.query(`LOCK TABLE ${lockedTable} IN EXCLUSIVE MODE`)

  const child = spawn(process.execPath, [bin, ...command.split(' ')], { env: { OUTBOX_DATABASE_URL: rig.url } })
  const stderr = text(child.stderr)
  const exit = once(child, 'exit')
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await blocker.query('ROLLBACK')
  })
  await expect.poll(() => rig.query(WAITING_SQL)).not.toEqual([])
  child.kill(signal)

  expect(await exit).toEqual([null, signal])
  expect(await stderr).toContain('the change might be unfinished. Run the same command again')
})
