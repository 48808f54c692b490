import { randomUUID } from 'node:crypto'
import { nextEventId } from '../../../src/client/writer/event-id.js'
import type { ErasureProgress, ErasureSelector } from '../../../src/core/model/erasure.js'
import { continueErasure } from '../../../src/store/erasure/erasure.js'
import { runOnDatabase } from '../commands/fake-terminal.js'
import type { TestConnection } from './connection.js'
import type { QueueRig } from './queue-rig.js'

export async function stepUntil(
  step: () => Promise<ErasureProgress>,
  shouldStop: (progress: ErasureProgress) => boolean,
): Promise<ErasureProgress> {
  for (let steps = 0; steps < 40; steps++) {
    const progress = await step()
    if (progress.done || shouldStop(progress)) {
      return progress
    }
  }
  throw new Error('the erasure does not end')
}

export async function runEraseCommand(
  databaseUrl: string,
  ...selector: string[]
): Promise<readonly [code: number, text: string]> {
  const { code, out, err } = await runOnDatabase(databaseUrl, ['erase', ...selector, '--reason', 'request 88'])
  return [code, out + err]
}

export const finish = (step: () => Promise<ErasureProgress>): Promise<ErasureProgress> => stepUntil(step, () => false)

/** Provides the calls that write events, erase them and look for what's left. */
export function erasureCalls(rig: QueueRig) {
  async function insert(columns: Readonly<Record<string, string>>, connection: TestConnection = rig): Promise<string> {
    const row = { id: nextEventId(), event_type: 'Made', payload: '{}', ...columns }
    const values = Object.values(row)
    const placeholders = values.map((_, index) => `$${index + 1}`)

    await connection.query(
      `INSERT INTO outbox.events (${Object.keys(row).join(', ')}) VALUES (${placeholders.join(', ')})`,
      values,
    )
    return row.id
  }

  /** Returns a function that runs the next step of a new erasure. */
  function beginErasure(selector: ErasureSelector, reason = 'request 88'): () => Promise<ErasureProgress> {
    const erasure = { selector, actor: 'test', reason, request: randomUUID() }
    return () => continueErasure(rig.executor, 'outbox', erasure)
  }

  const erase = (selector: ErasureSelector, reason?: string): Promise<ErasureProgress> =>
    finish(beginErasure(selector, reason))
  const readStoredIds = async (): Promise<string[]> =>
    (await rig.query<{ id: string }>('SELECT id FROM outbox.events')).map(({ id }) => id).sort()

  /** Returns the names of the tables that contain any of the strings. */
  async function findTablesContaining(...texts: readonly string[]): Promise<string[]> {
    const tables = await rig.query<{ name: string }>(
      `SELECT table_name AS name FROM information_schema.tables WHERE table_schema = 'outbox' AND table_type = 'BASE TABLE'`,
    )

    const tableNames: string[] = []
    for (const { name } of tables) {
      const rows = await rig.query(`SELECT * FROM outbox.${name}`)
      const dump = JSON.stringify(rows, (_, value: unknown) =>
        typeof value === 'bigint' ? String(value) : value,
      ).toLowerCase()
      if (texts.some((text) => dump.includes(text.toLowerCase()))) {
        tableNames.push(name)
      }
    }
    return tableNames.sort()
  }

  return { insert, beginErasure, erase, readStoredIds, findTablesContaining }
}
