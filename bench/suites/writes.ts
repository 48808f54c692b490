// Measures a service's small transactions: one business row and one event with a new ordering key.
import { withTools } from '../../scripts/support/cleanup.js'
import * as mysqlDriver from '../../src/client/drivers/mysql2.js'
import * as pgDriver from '../../src/client/drivers/pg.js'
import type { Outbox } from '../../src/client/writer/outbox.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { PAYLOAD } from '../../test/support/load/workload.js'
import { engineTitles } from '../support/outboxes.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'
import {
  addedCpu,
  type Client,
  insert,
  medianRate,
  type Mode,
  modeTitles,
  buildPlainOutboxSql,
  type Service,
  startService,
  takeTurns,
  type WriteEvent,
  writeToPlainOutbox,
} from '../support/transactions.js'

const TARGETS = { 'no flushing': { postgres: 0.65, mysql: 0.55 }, durable: { postgres: 0.85, mysql: 0.75 } } as const

type Contestant = 'none' | 'plain' | 'insert' | 'writer'

export const suite: Suite = async (context) => {
  const results: Result[] = []
  for (const engine of ['postgres', 'mysql'] as const) {
    for (const mode of ['no flushing', 'durable'] as const) {
      // Each server stops before the next one starts.
      const measured = await withTools('writes', (tools) => measure(engine, mode, { ...context, ...tools }))
      results.push(...measured)
    }
  }
  return results
}

async function measure(engine: EngineName, mode: Mode, context: SuiteContext): Promise<readonly Result[]> {
  const service = await startService(engine, mode, context)
  await service.clients[0]!.query(buildPlainOutboxSql(engine, 'plain_outbox'))
  const slices = await takeTurns(service, createContestants(service), context)

  const getRate = (name: Contestant): number => medianRate(slices[name])
  const getAddedCpu = (name: Contestant, cpu: 'serverCpu' | 'serviceCpu'): number =>
    addedCpu(slices[name], slices.none, cpu)
  const plainTable = 'a plain outbox table'
  const title = engineTitles[engine]

  const buildRateResult = (name: Contestant, label: string, hasTarget: boolean): Result => ({
    measure: `${title}, ${label}, ${modeTitles[mode]}`,
    unit: 'transactions/s',
    value: getRate(name),
    baseline: { name: plainTable, value: getRate('plain') },
    target: hasTarget ? { atLeast: TARGETS[mode][engine] } : undefined,
  })

  const buildCpuResult = (name: Contestant, label: string, cpu: 'serverCpu' | 'serviceCpu'): Result => ({
    measure: `${title}, CPU time that ${label} adds to the ${cpu === 'serverCpu' ? 'server' : 'service'}`,
    unit: 'µs',
    value: getAddedCpu(name, cpu),
    baseline: { name: plainTable, value: getAddedCpu('plain', cpu) },
  })

  const rates = [buildRateResult('insert', 'INSERT', mode === 'durable'), buildRateResult('writer', 'write()', true)]
  if (mode === 'durable') {
    return rates
  }
  return [
    ...rates,
    buildCpuResult('insert', 'an INSERT', 'serverCpu'),
    buildCpuResult('writer', 'write()', 'serverCpu'),
    buildCpuResult('writer', 'write()', 'serviceCpu'),
  ]
}

function createContestants(service: Service): Record<Contestant, WriteEvent> {
  const outbox = (service.engine === 'mysql' ? mysqlDriver : pgDriver).createOutbox() as Outbox<Client>
  return {
    none: () => Promise.resolve(),
    plain: writeToPlainOutbox(service, 'plain_outbox'),
    insert: (client, key) =>
      insert(service, client, 'outbox.events (event_type, ordering_key, payload)', [
        'OrderCreated',
        key,
        JSON.stringify(PAYLOAD),
      ]),
    writer: (client, orderingKey) =>
      outbox.write(client, [{ eventType: 'OrderCreated', orderingKey, payload: PAYLOAD }]),
  }
}
