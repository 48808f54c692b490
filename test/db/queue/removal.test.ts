import { expect, test } from 'vitest'
import { startQueueRig } from '../../support/database/queue-rig.js'
import { readCodeBlocks } from '../../support/manual/code-blocks.js'

const rig = await startQueueRig('removal')

test('the SQL in the removal guide drops the schema and its roles but keeps the shared outbox_writer role', async () => {
  await rig.reset(['a'], [{ eventType: '*', to: 'a' }])
  const isMysql = rig.engine === 'mysql'
  const blocks = readCodeBlocks('docs/operate/remove.md', 'sql')
  const [row] = isMysql ? [] : await rig.query<{ name: string }>('SELECT current_database() AS name')
  const scope = row === undefined ? 'outbox' : `${row.name}.outbox`
  const countRoles = async (pattern: string): Promise<number> => {
    const from = isMysql ? 'mysql.user WHERE user' : 'pg_roles WHERE rolname'
    return (await rig.query(`SELECT 1 FROM ${from} LIKE $1`, [pattern])).length
  }

  expect(await countRoles(`outbox%.${scope}`)).toBe(6)

  const sql = blocks[isMysql ? 1 : 0]?.replaceAll('shop.outbox', scope) ?? ''
  for (const statement of sql.split(';').filter((text) => text.trim() !== '')) {
    await rig.query(statement)
  }

  expect(await rig.query("SELECT 1 FROM information_schema.schemata WHERE schema_name = 'outbox'")).toEqual([])
  expect(await countRoles(`outbox%.${scope}`)).toBe(0)
  expect(await countRoles('outbox_writer')).toBe(1)
})
