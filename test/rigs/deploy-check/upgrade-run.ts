import assert from 'node:assert'
import path from 'node:path'
import { waitFor } from '../../../scripts/support/poll.js'
import { mustSucceed } from '../../../scripts/support/program.js'
import type { Step } from '../../../scripts/support/steps.js'
import { relayVersion } from '../../../src/core/model/version.js'
import { schemaVersion as currentSchemaVersion } from '../../../src/store/shared/check-schema.js'
import { findBrokenFacts, type Facts } from '../../upgrade/support/facts.js'
import { readStatefulResources, STATEFUL_RESOURCES } from '../../upgrade/support/stateful-resources.js'
import { buildRelease } from '../releases/build-release.js'
import { TICK_SECONDS, type Queue } from './account.js'
import { environmentName } from './cdk.js'
import type { Site } from './site.js'

const STACK = 'outbox-relay-orders'

/** Returns a run that deploys a release and then upgrades it to the current build. */
export function createUpgradeRun(release: string): (site: Site, signal: AbortSignal) => Promise<readonly Step[]> {
  return async (site, signal) =>
    (await upgradeSteps(release, site, signal)).map((step) => ({ ...step, name: `from ${release}, ${step.name}` }))
}

async function upgradeSteps(release: string, site: Site, signal: AbortSignal): Promise<readonly Step[]> {
  const { account, cluster } = site
  const previous = site.cdk.inCheckout(await buildRelease(release))
  const config = await site.configured('upgrade', {
    installation: 'orders',
    cluster,
    destinations: { bus: { type: 'eventbridge', create: {} }, work: { type: 'sqs', create: {} } },
    routes: [{ eventType: '*', to: ['work', 'bus'] }],
  })
  const readSchemaVersion = async (): Promise<number> =>
    Number((await site.row('SELECT schema_version FROM outbox.meta'))['schema_version'])

  /**
   * The emulator may update in place what CloudFormation would replace, so the template counts as well as the physical
   * ids.
   */
  async function readResources(): Promise<Facts> {
    const stateful = (await account.stackResources(STACK)).filter(({ type }) => type in STATEFUL_RESOURCES)
    assert(stateful.length, `${STACK} lists no resource that holds data`)
    const physicalIds = Object.fromEntries(stateful.map(({ logicalId, physicalId }) => [logicalId, physicalId]))
    return { ...readStatefulResources(path.join(site.directory, 'cdk.out')), ...physicalIds }
  }

  let before: { readonly resources: Facts; readonly queues: readonly Queue[] }
  let deliveredId: string
  let waitingId: string
  return [
    {
      name: 'the old release deploys',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await previous.run('bootstrap', environmentName, ...config))
        mustSucceed(await previous.deploy(...config))

        const outputs = await account.stackOutputs(STACK)
        const getResourceName = (output: string): string => outputs[output]?.split(/[:/]/).at(-1) ?? output
        const queues = [
          await account.queueLike(getResourceName('DestinationWorkArn')),
          await account.listenToBusLike(getResourceName('DestinationBusArn')),
        ]
        before = { resources: await readResources(), queues }
        return `schema version ${await readSchemaVersion()}`
      },
    },
    {
      name: 'the old release delivers one event and stores another that is scheduled for later',
      onFailure: 'ends-the-run',
      async check() {
        deliveredId = await site.write('OrderPlaced')
        await waitFor('its delivery', { seconds: TICK_SECONDS, signal }, async () => {
          const { queued } = await site.row('SELECT count(*)::text AS queued FROM outbox.queue')
          return queued === '0'
        })

        const { id } = await site.row(`
          WITH written AS (
            INSERT INTO outbox.events (event_type, payload, available_at)
            VALUES ('OrderPaid', '{}', now() + interval '1 day')
            RETURNING id
          )
          SELECT id::text FROM written`)
        assert(id, 'the INSERT returned no id')
        waitingId = id
        return `${deliveredId} and ${waitingId}`
      },
    },
    {
      name: 'the upgrade succeeds without replacing any stateful resources',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await site.cdk.deploy(...config))

        const status = await account.stackStatus(STACK)
        assert(status === 'UPDATE_COMPLETE', `the stack is ${status ?? 'gone'}`)
        const changes = findBrokenFacts(before.resources, await readResources())
        assert(changes.length === 0, changes.join('; '))

        const version = await readSchemaVersion()
        assert(version === currentSchemaVersion, `the schema is at version ${version}, not ${currentSchemaVersion}`)
        return `${status}, schema version ${version}`
      },
    },
    {
      name: 'the message that was delivered before the upgrade is still in its queues',
      async check() {
        for (const queue of before.queues) {
          await account.received(queue, deliveredId)
        }
        return `event ${deliveredId}`
      },
    },
    {
      name: 'the schedule invokes the upgraded relay at least twice',
      async check() {
        // A pass lasts longer than one tick and less than two.
        await waitFor(`two passes of ${relayVersion}`, { seconds: 2 * TICK_SECONDS, signal }, async () => {
          const sql = "SELECT count(*) AS passes FROM outbox.passes WHERE kind = 'relay' AND version = :relayVersion"
          return Number((await site.row(sql, { relayVersion }))['passes']) >= 2
        })
        return relayVersion
      },
    },
    {
      name: 'the event scheduled before the upgrade reaches both the queue and the bus',
      async check() {
        await site.outbox('send', '--id', waitingId, '--reason', 'The upgrade is complete')
        for (const queue of before.queues) {
          await account.received(queue, waitingId)
        }
        return `event ${waitingId}`
      },
    },
    {
      name: 'an event written after the upgrade reaches both the queue and the bus',
      async check() {
        const id = await site.write('OrderShipped')
        for (const queue of before.queues) {
          await account.received(queue, id)
        }
        return `event ${id}`
      },
    },
  ]
}
