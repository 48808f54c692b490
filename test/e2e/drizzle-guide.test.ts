// Runs the service and consumer from docs/guide/database-libraries.md as separate database users.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { build } from 'esbuild'
import { expect, test } from 'vitest'
import { runUntilExit } from '../support/commands/packed-package.js'
import { createTestFolder } from '../support/commands/temporary-folder.js'
import { readSections } from '../support/procedures/manual.js'
import { findCodeBlocks } from '../support/manual/code-blocks.js'

const sections = readSections()
const [service = ''] = findCodeBlocks(sections.get('guide/database-libraries.md#With Drizzle')!, 'ts')
const dataApiFiles = findCodeBlocks(sections.get('guide/database-libraries.md#Drizzle on the Data API')!, 'ts')
const statements = [
  'CREATE TABLE orders (id integer PRIMARY KEY, sku text NOT NULL)',
  'CREATE TABLE stock (sku text PRIMARY KEY, reserved integer NOT NULL)',
  'GRANT INSERT ON orders TO shop_orders',
  'GRANT outbox_writer TO shop_orders',
  'GRANT SELECT, UPDATE ON stock TO shop_stock',
]

const program = `
  import assert from 'node:assert/strict'
  import { createDataApiDatabase } from 'aurora-outbox-relay/data-api'
  import { startLocalStack } from 'aurora-outbox-relay/local'

  const stack = await startLocalStack({ port: 0, relays: 0, inbox: 'off' })
  try {
    Object.assign(process.env, stack.environment)
    const master = createDataApiDatabase()
    const run = (sql) => master.execute({ sql, repeatable: false })
    process.env.OUTBOX_SECRET_ARN = await stack.createUser({ role: 'shop_orders' })
    const orders = await import('./orders.js')
    process.env.OUTBOX_SECRET_ARN = await stack.createUser({ role: 'shop_stock', inbox: 'on' })
    const stock = await import('./stock.js')
    for (const sql of ${JSON.stringify(statements)}) await run(sql)
    await run("INSERT INTO stock VALUES ('book', 0)")

    await orders.placeOrder({ id: 42, sku: 'book' })
    await assert.rejects(orders.placeOrder({ id: 42, sku: 'book' }))
    await stack.invoke('relay')
    const batch = await stack.receive('bus')
    const failures = [await stock.handler(batch), await stock.handler(batch)].flatMap((one) => one.batchItemFailures)
    const { rows } = await run('SELECT reserved FROM stock')
    console.log(JSON.stringify({ messages: batch.Records.length, failures, reserved: Number(rows[0].reserved) }))
  } finally {
    await stack.stop()
  }
`

test(
  'with Drizzle on the Data API, a repeated request and a repeated message take effect once',
  { timeout: 120_000 },
  async () => {
    const folder = createTestFolder()
    mkdirSync(path.join(folder, 'node_modules'))
    symlinkSync(process.cwd(), path.join(folder, 'node_modules/aurora-outbox-relay'))
    symlinkSync(path.resolve('node_modules/drizzle-orm'), path.join(folder, 'node_modules/drizzle-orm'))

    writeFileSync(path.join(folder, 'package.json'), '{ "type": "module" }')
    writeFileSync(path.join(folder, 'main.js'), program)
    writeFileSync(path.join(folder, 'orders.ts'), service)
    for (const code of dataApiFiles) {
      const name = code.slice('// '.length, code.indexOf('\n'))
      writeFileSync(path.join(folder, name), code)
    }

    const entryPoints = ['orders.ts', 'stock.ts']
    await build({ absWorkingDir: folder, entryPoints, outdir: '.', bundle: true, packages: 'external', format: 'esm' })

    const { out, err } = await runUntilExit(process.execPath, ['main.js'], { cwd: folder })

    expect(out, err).toBe('{"messages":1,"failures":[],"reserved":1}\n')
  },
)
