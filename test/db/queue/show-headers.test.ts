import { expect, test } from 'vitest'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('show_headers')

test('outbox show marks the headers that are omitted or renamed', async () => {
  const id = crypto.randomUUID()
  const headers = '{"tenant":7,"source":"app","Cookie":["s"]}'
  await rig.clear(['a'], [{ eventType: '*', to: 'a' }])
  await rig.query(`INSERT INTO outbox.events (id, event_type, payload, headers) VALUES ($1, 'E', '{}', $2)`, [
    id,
    headers,
  ])

  const text = await runOnDatabase(rig.url, ['show', id])
  const json = await runOnDatabase(rig.url, ['show', id, '--json'])

  expect(text.out).toMatch(
    /\n +"source" is sent as xsource\n +"Cookie" is not sent because it might contain a credential\n/,
  )
  expect(JSON.parse(json.out)).toHaveProperty('headerChanges', [
    { name: 'source', sentAs: 'xsource' },
    { name: 'Cookie', omitted: 'credential' },
  ])
})
