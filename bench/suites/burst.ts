// Measures how fast a default deployment drains a burst, compared with the latest release.
import { pathToFileURL } from 'node:url'
import { build, root } from '../../scripts/build.mjs'
import { withTools, type RunTools } from '../../scripts/support/cleanup.js'
import { waitFor } from '../../scripts/support/poll.js'
import { DeliverySink } from '../../test/support/deliveries/sink.js'
import { buildRelease } from '../../test/rigs/releases/build-release.js'
import { startDeployment } from '../../test/support/load/deployment.js'
import { RELEASE } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import type { StartStack } from '../../test/support/load/stack.js'
import { interleave, ratePerSecond, type Suite } from '../support/suite.js'

const KEYS = 10_000

export const suite: Suite = async (context) => {
  const events = context.size(200_000)
  await build()
  const [current, release] = [await loadStack(root), await loadStack(await buildRelease(RELEASE.commit))]

  const { ours, released } = await interleave(context, {
    ours: () => withTools('burst', (tools) => measureBurst(current, events, tools)),
    released: () => withTools('burst', (tools) => measureBurst(release, events, tools)),
  })

  const measure = `a burst of ${formatNumber(events)} events, as deployed`
  const baseline = { name: RELEASE.name, value: released }
  return [{ measure, unit: 'events/s', value: ours, baseline, target: { atLeast: 0.9 } }]
}

/** Loads the built stack for both contestants because the local Data API competes with the relays for CPU. */
async function loadStack(folder: string): Promise<StartStack> {
  const url = pathToFileURL(`${folder}/dist/esm/src/local/stack.js`)
  return ((await import(url.href)) as { readonly startLocalStack: StartStack }).startLocalStack
}

/** Returns events per second, measured from when all events become due. Includes the time to start helpers. */
async function measureBurst(startStack: StartStack, events: number, tools: RunTools): Promise<number> {
  const sink = new DeliverySink(events, KEYS)
  const { database, write, logged } = await startDeployment(tools, sink, { startStack })

  await database.query("UPDATE outbox.destinations SET paused_until = now() + interval '1 day'")
  await write(0, events)
  await database.query('UPDATE outbox.destinations SET paused_until = now()')

  const rate = await ratePerSecond(events, () =>
    waitFor('the end of the burst', { seconds: 1800 }, () => sink.arrived === events),
  )
  tools.say(`${events} events, ${logged('helper-started')} helpers started`)

  const { violations } = sink.judge()
  if (violations.length > 0) {
    throw new Error(`${violations.length} events were lost or reordered. The first is ${violations[0]}`)
  }
  return rate
}
