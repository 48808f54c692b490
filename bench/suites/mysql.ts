// Compares MySQL with PostgreSQL by draining a backlog over a direct connection into a sink with no latency.
import { PAYLOAD } from '../../test/support/load/workload.js'
import { measureDrainRate, createRelayContestant } from '../support/contestants.js'
import { startOutboxes, type Outboxes } from '../support/outboxes.js'
import { interleave, type Result, type Suite } from '../support/suite.js'

const WARM_UP_EVENTS = 2000

export const suite: Suite = async (context) => {
  const [mysql, postgres] = [await startOutboxes('mysql', context), await startOutboxes('postgres', context)]

  const drain = async (outboxes: Outboxes, keys: number, count: number): Promise<number> => {
    const relay = await createRelayContestant('outbox')({ ...outboxes, payload: PAYLOAD, keys })
    await relay.write(count)
    if (outboxes.engine === 'postgres') {
      await outboxes.query('ANALYZE')
    }
    return measureDrainRate(relay, count)
  }

  const compare = async (measure: string, keys: number): Promise<Result> => {
    const count = context.size(20_000)
    const rates = await interleave(context, {
      mysql: () => drain(mysql, keys, count),
      postgres: () => drain(postgres, keys, count),
    })
    const baseline = { name: 'PostgreSQL', value: rates.postgres }
    return { measure, unit: 'events/s', value: rates.mysql, baseline, target: { atLeast: 0.5 } }
  }

  for (const outboxes of [mysql, postgres]) {
    await drain(outboxes, 1000, context.size(WARM_UP_EVENTS))
  }
  return [await compare('MySQL, direct, no keys', 0), await compare('MySQL, direct, 1,000 keys in order', 1000)]
}
