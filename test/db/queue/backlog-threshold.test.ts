import { randomUUID } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { handleCall } from '../../../src/console/handlers.js'
import { usingDatabase } from '../../../src/db/using-database.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { createTestFolder } from '../../support/commands/temporary-folder.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('backlog_threshold')
const { url } = rig
const names = ['partner.eu', 'payments']
const routes = [{ eventType: '*', to: names }]
await rig.reset(names, routes)

async function outbox(...args: readonly string[]): Promise<string> {
  const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })
  expect(await runCli(args, terminal), `outbox: ${terminal.errText()}`).toBe(0)
  return terminal.outText()
}

async function migrate(outboxThresholdSeconds: number, partnerThresholdSeconds: number | undefined): Promise<void> {
  const folder = createTestFolder()

  const hook = { type: 'webhook', url: 'https://example.com' }
  const destinations = { 'partner.eu': { ...hook, backlogAgeSeconds: partnerThresholdSeconds }, payments: hook }
  const file = path.join(folder, 'outbox.json')
  await writeFile(file, JSON.stringify({ destinations, routes, alarms: { backlogAgeSeconds: outboxThresholdSeconds } }))

  await outbox('migrate', '--config', file)
}

/** Returns the destinations that require operator action according to `status` or the console. */
function findDestinationsNeedingAction(json: string): readonly string[] {
  const destinationNames = new Set<string>()
  JSON.parse(json, (_, value: { heals?: boolean; destination?: string } | null) => {
    if (value?.heals === false && value.destination) {
      destinationNames.add(value.destination)
    }
    return value
  })
  return [...destinationNames].toSorted()
}

test('outbox status and the console use the backlog thresholds from the latest migration', async () => {
  await rig.write('Made')
  await rig.query(`UPDATE outbox.queue SET due_at = ${rig.dialect.now} - ${rig.dialect.ms(600_000)}`)

  for (const [outboxThresholdSeconds, partnerThresholdSeconds, expected] of [
    [3600, 300, ['partner.eu']],
    [60, 3600, ['payments']],
    [60, undefined, names],
  ] as const) {
    await migrate(outboxThresholdSeconds, partnerThresholdSeconds)
    const id = randomUUID()
    for (const totals of [null, {}]) {
      await rig.store.recordPass({ id, kind: 'relay', totals })
    }

    const { answer } = await usingDatabase({ kind: 'direct', url }, (database) =>
      handleCall({ database, databaseName: 'shop', schema: 'outbox', actor: 'bob', mayWrite: false }, 'now', {}),
    )
    expect([await outbox('status', '--json'), JSON.stringify(answer)].map(findDestinationsNeedingAction)).toEqual([
      expected,
      expected,
    ])
  }
})
