import assert from 'node:assert'
import { waitFor } from '../../../scripts/support/poll.js'
import { mustSucceed } from '../../../scripts/support/program.js'
import type { Step } from '../../../scripts/support/steps.js'
import { environmentName } from './cdk.js'
import type { Site } from './site.js'

const STACK = 'outbox-relay-orders'

/** Deploy, relay, fail, update, destroy. */
export async function plainSteps(site: Site, signal: AbortSignal): Promise<readonly Step[]> {
  const { account, cdk, cluster } = site
  const orders = await account.queue('orders')
  const audit = await account.queue('audit')
  const bus = await account.bus('shop', 'shop')

  const first = {
    installation: 'orders',
    cluster,
    source: 'shop',
    destinations: { bus: { type: 'eventbridge', eventBusArn: bus.arn }, orders: { type: 'sqs', queueArn: orders.arn } },
    routes: [
      { eventType: 'Order*', to: 'orders' },
      { eventType: '*', to: 'bus' },
    ],
  }
  const config = await site.configured('first', first)
  const failing = await site.configured('failing', { ...first, schema: 'taken' })
  const second = await site.configured('second', {
    ...first,
    destinations: { ...first.destinations, audit: { type: 'sqs', queueArn: audit.arn } },
    routes: [{ eventType: 'Audit*', to: ['audit', 'bus'] }, ...first.routes],
    alarms: { backlogAgeSeconds: 120 },
  })

  return [
    {
      name: 'npx cdk bootstrap succeeds',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await cdk.run('bootstrap', environmentName, ...config))
        return environmentName
      },
    },
    {
      name: 'npx cdk deploy creates the relay for an existing cluster',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await cdk.deploy(...config))
        const status = await account.stackStatus(STACK)
        assert(status === 'CREATE_COMPLETE', `the stack is ${status ?? 'not there'}`)
        return `${STACK} ${status}`
      },
    },
    {
      name: 'the migration creates the schema and the relay, cleanup and monitor database users',
      async check() {
        const meta = await site.row('SELECT installation, schema_version::text AS version FROM outbox.meta')
        assert(meta['installation'] === 'orders', `installation is ${meta['installation'] ?? 'not recorded'}`)
        const { users } = await site.row(
          `SELECT string_agg(rolname, ', ' ORDER BY rolname) AS users
           FROM pg_roles
           WHERE rolcanlogin AND rolname LIKE 'orders%' AND has_schema_privilege(oid, 'outbox', 'USAGE')`,
        )
        for (const role of ['relay', 'cleanup', 'monitor']) {
          assert(
            users?.split(', ').includes(`orders_${role}`),
            `orders_${role} is missing; there are ${users ?? 'none'}`,
          )
        }
        return `schema version ${meta['version'] ?? ''}; ${users ?? ''}`
      },
    },
    {
      name: 'a failed migration rolls back the deployment and reports the reason in the stack events',
      async check() {
        await site.outbox('migrate', '--schema', 'taken', '--installation', 'somebody-else')
        const { code } = await cdk.deploy(...failing)
        assert(code !== 0, 'the deployment succeeded')

        const reason = (await account.stackEvents(STACK)).find((eventReason) =>
          eventReason.includes('"orders" must not deliver from it'),
        )
        assert(
          reason,
          `no event gives the reason; there are: ${(await account.stackEvents(STACK)).slice(0, 10).join(' | ')}`,
        )

        const status = await account.stackStatus(STACK)
        assert(status === 'UPDATE_ROLLBACK_COMPLETE', `the stack is ${status ?? 'gone'}`)
        return `${status}: ${reason.slice(0, 300)}`
      },
    },
    {
      name: 'the rollback restores the previous routes if a resource fails after the migration',
      async check() {
        const { code } = await cdk.deploy(...second, '-c', 'fail=last')
        assert(code !== 0, 'the deployment succeeded')
        const status = await account.stackStatus(STACK)
        assert(status === 'UPDATE_ROLLBACK_COMPLETE', `the stack is ${status ?? 'gone'}`)

        // Only a migration with the new configuration can have written this row.
        const { configured } = await site.row(`SELECT configured::text FROM outbox.destinations WHERE name = 'audit'`)
        assert(configured === 'false', 'the database still has the destination that was rolled back')

        const id = await site.write('AuditRequested')
        await account.received(bus.target, id)
        const { destinations } = await site.row(
          `SELECT string_agg(destination, ', ') AS destinations FROM outbox.status WHERE id = CAST(:id AS uuid)`,
          { id },
        )
        assert(destinations === 'bus', `the event was routed to ${destinations ?? 'nothing'}`)
        return `${status}: event ${id} took the previous route`
      },
    },
    {
      name: 'after the rollback, a scheduled invocation delivers a new event to the queue',
      async check() {
        const id = await site.write('OrderCreated')
        const body = JSON.parse(await account.received(orders, id)) as {
          readonly id: string
          readonly source: string
        }
        assert(body.id === id && body.source === 'shop', 'the message is not the CloudEvent of that row')
        return `event ${id}, relayed by nobody but the schedule`
      },
    },
    {
      name: "an event routed to the bus reaches a rule's target and is marked as delivered",
      async check() {
        const id = await site.write('CustomerMoved')
        await account.received(bus.target, id)
        const { status } = await waitFor('its receipt', { seconds: 30, signal }, async () => {
          const found = await site.row('SELECT status FROM outbox.status WHERE id = CAST(:id AS uuid)', { id })
          return found['status'] === 'delivered' ? { status: 'delivered' } : undefined
        })
        return `event ${id}, ${status}`
      },
    },
    {
      name: 'a stack update that adds a destination and a route takes effect',
      async check() {
        mustSucceed(await cdk.deploy(...second))
        const id = await site.write('AuditRequested')
        // A pass that started before the update doesn't know the new destination. A new pass starts within 75 s.
        await account.received(audit, id)
        await account.received(bus.target, id)
        return `event ${id} arrived by the new route, at both of its destinations`
      },
    },
    {
      name: 'npx cdk destroy removes the stack without deleting any events',
      async check() {
        const pendingId = await site.write('OrderLeftBehind', 'a destination that does not exist')
        const countEvents = async () => (await site.row('SELECT count(*)::text AS events FROM outbox.events'))['events']
        const before = await countEvents()

        mustSucceed(await cdk.run('destroy', '--force', ...second))

        const status = await account.stackStatus(STACK)
        assert(status === undefined || status === 'DELETE_COMPLETE', `the stack is ${status ?? ''}`)
        const after = await countEvents()
        assert(after === before, `there were ${before ?? ''} events, there are ${after ?? ''}`)

        const left = await site.row('SELECT status FROM outbox.status WHERE id = CAST(:id AS uuid)', { id: pendingId })
        assert(left['status'] === 'pending', `the undelivered event is ${left['status'] ?? ''}`)
        return `${after ?? ''} events as before, the undelivered one still pending`
      },
    },
  ]
}
