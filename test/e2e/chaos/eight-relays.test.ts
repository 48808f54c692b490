import pg from 'pg'
import { describe, expect, it } from 'vitest'
import { outOfOrder, readQueue, type Delivery } from '../../support/destinations/queue-reader.js'
import { startTestStack } from '../../support/local-stack/test-stack.js'

// Promises 1, 3 and 4, with any number of relays.

const events = Number(process.env.OUTBOX_CHAOS_EVENTS ?? 10_000)
const keys = 1000
const writers = 4
const seed = Number(process.env.OUTBOX_SEED ?? Date.now() % 1_000_000)

/** Regardless of failures, an event must never be claimed for a destination while it has an active lease there. */
interface DoubleClaims {
  /** The number of non-empty claims so far. */
  readonly claims: number
  /** The number of events that were claimed again while leased. */
  readonly takenWhileLeased: number
}

/**
 * Installs a trigger that compares each new lease with the active leases, using the database clock. It's invisible to
 * relays and works with any claim function.
 */
async function watchDoubleClaims(client: Pick<pg.Client, 'query'>): Promise<() => Promise<DoubleClaims>> {
  await client.query(WATCH_SQL)
  return async () => {
    const { rows } = await client.query<DoubleClaims>(
      `SELECT count(*)::int AS "claims", COALESCE(sum(doubled), 0)::int AS "takenWhileLeased" FROM public.watched_claim`,
    )
    return rows[0]!
  }
}

const WATCH_SQL = `
CREATE TABLE public.watched_claim (token uuid, destination text, doubled bigint);
CREATE FUNCTION public.watch_claim() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
  INSERT INTO public.watched_claim
  SELECT NEW.token, NEW.destination, count(*) FROM outbox.leases l, unnest(l.events) e
   WHERE l.destination = NEW.destination AND l.token <> NEW.token AND l.until > clock_timestamp() AND e = ANY (NEW.events);
  RETURN NULL;
END $$;
CREATE TRIGGER watch_claim AFTER INSERT ON outbox.leases FOR EACH ROW EXECUTE FUNCTION public.watch_claim();
`

const { stack, lines, connect } = await startTestStack({ relays: 8, config: { relay: { maxHelpers: 0 } } })
const client = await connect()

describe(`eight relay processes (seed ${seed}; OUTBOX_SEED replays the faults)`, () => {
  it(`deliver all ${events} events for ${keys} keys in order without double claims despite faults`, async () => {
    const readDoubleClaims = await watchDoubleClaims(client)
    const buildSqsFault = (rate: number, fault: object) => ({
      service: 'sqs',
      operation: 'SendMessageBatch',
      rate,
      fault,
    })
    stack.faults.set({
      seed,
      rules: [
        buildSqsFault(0.03, { kind: 'entry-error', code: 'InternalError', senderFault: false }),
        buildSqsFault(0.02, { kind: 'entry-missing' }),
        buildSqsFault(0.01, { kind: 'drop-reply' }),
        buildSqsFault(0.01, { kind: 'throttle' }),
        {
          service: 'rds-data',
          operation: 'ExecuteStatement',
          match: '.settle(',
          rate: 0.02,
          fault: { kind: 'drop-reply' },
        },
        {
          service: 'rds-data',
          operation: 'ExecuteStatement',
          match: '.claim(',
          rate: 0.02,
          fault: { kind: 'drop-reply' },
        },
      ],
    } as never)

    const { endpoint, queues, databaseUrl } = stack.description
    const hasAllEvents = (deliveries: readonly Delivery[]) =>
      new Set(deliveries.map(({ eventId }) => eventId)).size >= events / 2
    const [, queue, fifo] = await Promise.all([
      write(databaseUrl),
      readQueue(endpoint, queues.queue!, throttle(hasAllEvents), 240_000),
      readQueue(endpoint, queues.fifo!, throttle(hasAllEvents), 240_000),
    ]).finally(async () => {
      // Check this even after another failure because a double claim would be the root cause.
      expect(await readDoubleClaims()).toMatchObject({ takenWhileLeased: 0 })
    })

    const deliveries = [...queue, ...fifo]
    expect(new Set(deliveries.map(({ eventId }) => eventId)).size).toBe(events)
    expect(outOfOrder(queue)).toEqual([])
    expect(outOfOrder(fifo)).toEqual([])

    // The last accepted events might not be settled yet.
    const countReceipts = async () =>
      (await client.query(`SELECT 1 FROM outbox.receipts WHERE outcome = 'delivered'`)).rowCount
    await expect.poll(countReceipts, { timeout: 60_000 }).toBe(events)
    expect((await client.query('SELECT * FROM outbox.queue')).rows).toEqual([])

    const { claims, takenWhileLeased } = await readDoubleClaims()
    expect(takenWhileLeased).toBe(0)
    const hits = stack.faults.get().rules.map((rule) => (rule as { hits: number }).hits)
    expect(hits.every((count) => count > 0)).toBe(true)

    const { relays } = await stack.state()
    expect(new Set(relays.map(({ name }) => name)).size).toBe(8)
    const activeRelays = new Set(
      lines.filter((line) => line.includes('"DeliveryLatency"')).map((line) => line.split(' ')[0]),
    )
    // In a short run on a busy machine, the queue may be empty before some relays start.
    expect(activeRelays.size).toBeGreaterThanOrEqual(events >= 50_000 ? 8 : 4)
    console.log(
      `${events} events, ${claims} claims, ${deliveries.length - events} duplicates, faults ${hits.join('/')}, ${activeRelays.size} relays at work`,
    )
  })

  /** Writes each key from a single writer, so `n` reflects commit order. Half of the keys go to each queue. */
  async function write(databaseUrl: string): Promise<void> {
    await Promise.all(
      Array.from({ length: writers }, async (_, writer) => {
        const client = new pg.Client({ connectionString: databaseUrl })
        await client.connect()

        const perKey = events / keys
        for (let n = 0; n < perKey; n++) {
          await client.query('BEGIN')
          await client.query(
            `INSERT INTO outbox.events (event_type, payload, ordering_key, destination)
             SELECT 'Moved', json_build_object('key', k, 'n', $2::int)::text, 'key-' || k, CASE WHEN k % 2 = 0 THEN 'queue' ELSE 'fifo' END
               FROM generate_series($1::int, $3::int, $4::int) k ORDER BY random()`,
            [writer, n, keys - 1, writers],
          )

          // Every fifth transaction also writes an event that's rolled back.
          if (n % 5 === 0) {
            await client.query('SAVEPOINT undone')
            await client.query(
              `INSERT INTO outbox.events (event_type, payload, destination) VALUES ('Undone', '{}', 'queue')`,
            )
            await client.query('ROLLBACK TO undone')
          }

          await client.query('COMMIT')
        }
        await client.end()
      }),
    )
  }
})

/** Wraps a condition so that it's evaluated only when there are new deliveries. */
function throttle(
  condition: (deliveries: readonly Delivery[]) => boolean,
): (deliveries: readonly Delivery[]) => boolean {
  let checkedCount = -1
  return (deliveries) => {
    if (deliveries.length < events / 2 || deliveries.length === checkedCount) {
      return false
    }

    checkedCount = deliveries.length
    return condition(deliveries)
  }
}
