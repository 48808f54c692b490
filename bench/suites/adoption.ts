// Measures the overhead that `outbox adopt` adds to a small transaction. It compares three identical tables: one that
// isn't adopted, one that is, and one that's adopted with a unique ordering key per row.
import { withTools } from '../../scripts/support/cleanup.js'
import { runCli } from '../../src/cli/main.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { fakeTerminal } from '../../test/support/commands/fake-terminal.js'
import { engineTitles } from '../support/outboxes.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'
import {
  addedCpu,
  medianRate,
  type Mode,
  modeTitles,
  buildPlainOutboxSql,
  type Service,
  startService,
  takeTurns,
  writeToPlainOutbox,
} from '../support/transactions.js'

const adoptions = {
  unordered: { label: 'adopted without ordering', flags: [] },
  ordered: { label: 'adopted with ordering', flags: ['--map', 'ordering_key=aggregate_id'] },
} as const
type Adoption = keyof typeof adoptions
const adoptionNames = Object.keys(adoptions) as Adoption[]

const BASELINE = 'the same table, not adopted'

export const suite: Suite = async (context) => {
  const results: Result[] = []
  for (const engine of ['postgres', 'mysql'] as const) {
    for (const mode of ['no flushing', 'durable'] as const) {
      // Each server stops before the next one starts.
      results.push(...(await withTools('adoption', (tools) => measure(engine, mode, { ...context, ...tools }))))
    }
  }
  return results
}

async function measure(engine: EngineName, mode: Mode, context: SuiteContext): Promise<readonly Result[]> {
  const service = await startService(engine, mode, context)
  for (const name of ['plain', ...adoptionNames]) {
    await service.clients[0]!.query(buildPlainOutboxSql(engine, `${name}_outbox`))
  }
  for (const name of adoptionNames) {
    await adopt(service, name)
  }

  const contestants = {
    none: () => Promise.resolve(),
    plain: writeToPlainOutbox(service, 'plain_outbox'),
    unordered: writeToPlainOutbox(service, 'unordered_outbox'),
    ordered: writeToPlainOutbox(service, 'ordered_outbox'),
  }
  const slices = await takeTurns(service, contestants, context)
  await checkRowsForwarded(service)

  const rates = adoptionNames.map((name) => ({
    measure: `${engineTitles[engine]}, ${adoptions[name].label}, ${modeTitles[mode]}`,
    unit: 'transactions/s',
    value: medianRate(slices[name]),
    baseline: { name: BASELINE, value: medianRate(slices.plain) },
  }))
  if (mode === 'durable') {
    return rates
  }

  const cpuTimes = adoptionNames.map((name) => ({
    measure: `${engineTitles[engine]}, CPU time that a row adds to the server, ${adoptions[name].label}`,
    unit: 'µs',
    value: addedCpu(slices[name], slices.none, 'serverCpu'),
    baseline: { name: BASELINE, value: addedCpu(slices.plain, slices.none, 'serverCpu') },
  }))
  return [...rates, ...cpuTimes]
}

async function adopt({ url }: Service, name: Adoption): Promise<void> {
  const terminal = fakeTerminal()
  const flags = ['--pending', 'sent_at IS NULL', '--mark', 'sent_at = now()', ...adoptions[name].flags]
  const code = await runCli(['adopt', '--table', `${name}_outbox`, ...flags, '--database-url', url], terminal)
  if (code !== 0) {
    throw new Error(terminal.errText())
  }
}

/** Throws unless every row was queued. A trigger that refuses or skips rows would otherwise appear fast. */
async function checkRowsForwarded({ engine, clients }: Service): Promise<void> {
  const result = await clients[0]!.query(`SELECT
    (SELECT COUNT(*) FROM unordered_outbox) - (SELECT COUNT(*) FROM outbox.queue WHERE ordering_key IS NULL) AS unordered,
    (SELECT COUNT(*) FROM ordered_outbox) - (SELECT COUNT(ordering_key) FROM outbox.queue) AS ordered`)
  const [missing] = engine === 'mysql' ? (result as [object[]])[0] : (result as { rows: object[] }).rows
  if (Object.values(missing!).some((rows) => Number(rows) !== 0)) {
    throw new Error(`rows were not queued: ${JSON.stringify(missing)}`)
  }
}
