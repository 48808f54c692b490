// Tables whose columns have unusual names, types or defaults.
import { expect, it } from 'vitest'
import { startAdoptionRig } from '../../support/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on } = rig

it('reads columns whose names begin with outbox_', async () => {
  const columns = 'outbox_id, outbox_payload, outbox_key, outbox_position, outbox_reason'
  await rig.createTable(`${columns.replaceAll(',', ' text,')} text, sent boolean`)
  const write = (id: number) => admin.query(`INSERT INTO box (${columns}) VALUES ('${id}', '[${id}]', 'k', 'p', 'A')`)
  await write(1)
  await rig.adopt({
    map: ["id=concat('o', outbox_id)", 'payload=trim(outbox_payload)', 'event_type=lower(outbox_reason)'],
    pending: "outbox_key = 'k' AND outbox_position = 'p'",
    mark: 'sent = true',
  })
  await write(2)
  expect(await rig.events()).toMatchObject([1, 2].map((id) => ({ sourceId: `o${id}`, payload: `[${id}]`, event_type: 'a' })))
})
