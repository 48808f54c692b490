import { createDataApiDatabase } from 'aurora-outbox-relay/data-api'
import { migrations } from './migrations.js'

const database = createDataApiDatabase({ defaultDeadlineMs: 60_000 })

/** Applies what is missing in one transaction, so a failure changes nothing and a repeat does no harm. */
export async function handler() {
  return database.transaction(async (tx) => {
    // Concurrent runs take turns. The key is any number that nothing else in this database locks.
    await tx.execute('SELECT 1 AS locked FROM pg_advisory_xact_lock(7467)')
    // A statement that waits for a table's lock holds up the services behind it, so it fails soon instead.
    await tx.execute("SET LOCAL lock_timeout = '3s'")
    await tx.execute('CREATE TABLE IF NOT EXISTS shop_migrations (name text PRIMARY KEY)')

    const applied = []
    for (const [name, statements] of Object.entries(migrations)) {
      const { updatedRows } = await tx.execute('INSERT INTO shop_migrations VALUES (:name) ON CONFLICT DO NOTHING', { name })
      if (updatedRows === 0) continue
      for (const sql of statements) await tx.execute(sql)
      applied.push(name)
    }
    return { applied }
  })
}
