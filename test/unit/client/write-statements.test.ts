import type { ClientBase } from 'pg'
import { expect, test, vi } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/pg.js'

test('writing one event runs a single parameterized INSERT', async () => {
  const query = vi.fn(() => Promise.resolve({ rows: [] }))

  const [id] = await createOutbox().write({ query } as unknown as ClientBase, [
    { eventType: "it's :id", payload: { n: 1 } },
  ])

  expect(query.mock.calls).toEqual([
    [
      'INSERT INTO "outbox".events (id, event_type, payload) VALUES (CAST($1 AS uuid), $2, $3)',
      [id, "it's :id", '{"n":1}'],
    ],
  ])
})

test('writing one event with an idempotency key avoids the batch statement', async () => {
  const query = vi.fn((_sql: string, [id]: unknown[]) => Promise.resolve({ rows: [{ id, xid: '1', server: '1' }] }))

  await createOutbox().write({ query } as unknown as ClientBase, [{ eventType: 'A', idempotencyKey: 'k', payload: {} }])

  expect(query).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/VALUES .*\s+ON CONFLICT DO NOTHING/), [
    expect.any(String),
    'A',
    '{}',
    'k',
  ])
})
