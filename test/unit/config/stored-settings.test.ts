import { expect, it } from 'vitest'
import { createEnvironmentLoader, type Environment } from '../../../lambdas/stored-settings.js'
import { splitSettings } from '../../../src/config/stored-settings.js'
import { deadlineAfter } from '../../../src/core/model/deadline.js'
import { TestClock } from '../../support/relay/test-clock.js'

const routesTo = (to: string, length = 2000): string =>
  JSON.stringify(Array.from({ length }, (_, index) => ({ eventType: `📦,=\n${index}`, to })))
const partsOf = (revision: string, length?: number): readonly string[] =>
  splitSettings({ revision, variables: { ROUTES: routesTo(revision, length) } }, (text) => Buffer.byteLength(text))
const [oldParts, newParts] = [partsOf('old'), partsOf('new')]

/** Returns the loader of a function that was deployed with the revision "new". */
function loaderOf(
  revision: 'deployed' | 'latest',
  secretsAt: (ms: number) => readonly string[],
  stale: string[] = [],
): () => Promise<Environment> {
  const clock = new TestClock()
  const load = createEnvironmentLoader({
    environment: { OUTBOX_SETTINGS_SECRETS: '0 1', OUTBOX_SETTINGS_REVISION: 'new' },
    revision,
    clock,
    readSecret(arn) {
      const text = secretsAt(clock.nowMs())[Number(arn)]
      return text === undefined ? Promise.reject(new Error('access denied')) : Promise.resolve(text)
    },
    onStale: ({ message }) => stale.push(message),
  })
  return () => load(deadlineAfter(clock, 300_000))
}

it('the migration waits for its permission and for the revision that was deployed with it', async () => {
  const load = loaderOf('deployed', (ms) => (ms < 3000 ? [] : ms < 6000 ? oldParts : newParts))
  expect((await load()).ROUTES).toBe(routesTo('new'))
})

it('the migration fails instead of recording the routes of another revision', async () => {
  await expect(loaderOf('deployed', () => oldParts)()).rejects.toThrow('from 0 1: found revision old, but expected new')
})

it.each([
  ['cannot be read', []],
  ['are half updated', [newParts[0]!, oldParts[1]!]],
  ['have more parts than it knows', partsOf('new', 4000)],
])('a relay keeps its settings while the secrets %s, and then follows them', async (_, meanwhile) => {
  let secrets = oldParts
  const stale: string[] = []
  const load = loaderOf('latest', () => secrets, stale)
  const first = await load()
  expect(await load()).toBe(first)
  secrets = meanwhile
  expect(await load()).toBe(first)
  expect(stale).toHaveLength(1)
  secrets = newParts
  expect((await load()).ROUTES).toBe(routesTo('new'))
})
