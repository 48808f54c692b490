import { expect, it } from 'vitest'
import { createEnvironmentLoader, type Environment } from '../../../lambdas/stored-settings.js'
import { splitSettings } from '../../../src/config/stored-settings.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { TestClock } from '../../support/relay/test-clock.js'

const buildRoutes = (to: string, length = 2000): string =>
  JSON.stringify(Array.from({ length }, (_, index) => ({ eventType: `📦,=\n${index}`, to })))
const buildSecretParts = (revision: string, length?: number): readonly string[] =>
  splitSettings({ revision, variables: { ROUTES: buildRoutes(revision, length) } }, (text) => Buffer.byteLength(text))
const [oldParts, newParts] = [buildSecretParts('old'), buildSecretParts('new')]

/** Returns the loader of a function that was deployed with the "new" revision. */
function createLoader(
  revision: 'deployed' | 'latest',
  secretsAt: (ms: number) => readonly string[],
  staleWarnings: string[] = [],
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
    onStale: ({ message }) => staleWarnings.push(message),
  })
  return () => load(deadlineAfter(clock, 300_000))
}

it('the migration waits until its settings secrets are readable and contain the deployed revision', async () => {
  const load = createLoader('deployed', (ms) => (ms < 3000 ? [] : ms < 6000 ? oldParts : newParts))

  expect((await load()).ROUTES).toBe(buildRoutes('new'))
})

it('the migration fails if its settings secrets never reach the deployed revision', async () => {
  await expect(createLoader('deployed', () => oldParts)()).rejects.toThrow(
    'from 0 1: found revision old, but expected new',
  )
})

it.each([
  ['cannot be read', []],
  ['are only partly updated', [newParts[0]!, oldParts[1]!]],
  ['are split into more parts than it was deployed with', buildSecretParts('new', 4000)],
])('a relay keeps its previous settings while the secrets that store them %s', async (_, interimSecrets) => {
  let secrets = oldParts
  const staleWarnings: string[] = []
  const load = createLoader('latest', () => secrets, staleWarnings)

  const first = await load()
  expect(await load()).toBe(first)

  secrets = interimSecrets
  expect(await load()).toBe(first)
  expect(staleWarnings).toHaveLength(1)

  secrets = newParts
  expect((await load()).ROUTES).toBe(buildRoutes('new'))
})
