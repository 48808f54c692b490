import { expect, test } from 'vitest'
import { readResumes } from '../../../src/store/monitor/resumes.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('catch_up')
const outbox = (...args: readonly string[]) => runOnDatabase(rig.url, args)

test('outbox status says that only the resumed destination is catching up', async () => {
  const now = rig.engine === 'mysql' ? 'UTC_TIMESTAMP(3)' : 'now()'
  await rig.clear(['a', 'b', 'c'], [{ eventType: '*', to: ['a', 'b', 'c'] }])
  await rig.query(`INSERT INTO outbox.passes (id, kind, version, started_at, ended_at, totals)
    VALUES ('1', 'relay', '1.0.0', ${now}, ${now}, '{}')`)
  await rig.write('E')
  await rig.query(`UPDATE outbox.queue SET due_at = ${now} - INTERVAL '120' SECOND`)

  for (const [command, destination] of [
    ['pause', 'a'],
    ['resume', 'a'],
    ['pause', 'b'],
    ['resume', 'b'],
    ['pause', 'b'],
  ] as const) {
    await outbox(command, destination, '--reason', 'test')
  }
  const { out } = await outbox('status')

  expect(await readResumes(rig.executor, 'outbox')).toMatchObject([{ destination: 'a' }])
  expect(out).toContain('"a" is catching up after a pause')
  expect(out).toContain('"b" is paused')
  expect(out).toContain('events are late at "c"')
})
