import {
  GetSecretValueCommand,
  PutSecretValueCommand,
  type SecretsManagerClient,
  type UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager'
import { randomUUID } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { createTransientErrorRetrier } from '../../../lambdas/migrate/transient-errors.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SecretVersions } from '../../../src/local/secrets/version-stages.js'
import { ServiceError } from '../../../src/local/shared/service.js'
import type { Login } from '../../../src/secrets/login.js'
import { applySecrets, rotate, type Rotation } from '../../../src/secrets/rotation.js'
import { fillEmptySecrets } from '../../../src/secrets/user-secrets.js'
import { TestClock } from '../../support/relay/test-clock.js'

const LAG_MS = 10_000
const FIRST_LOGIN = '{"username":"shop_relay","password":"first"}'
const CREATE = { RequestType: 'Create', ResponseURL: 'unused' }

type Command = GetSecretValueCommand | PutSecretValueCommand | UpdateSecretVersionStageCommand
type Write = (versions: SecretVersions) => unknown

/** Sets up a secret whose reads lag behind its writes. */
function setUpLaggingSecret(initialValue: string | undefined, strategy: Rotation['strategy'] = 'alternating-users') {
  const clock = new TestClock()
  const writes: { readonly atMs: number; readonly apply: Write }[] = []
  if (initialValue !== undefined) {
    writes.push({ atMs: -Infinity, apply: (versions) => versions.put('first', initialValue, ['AWSCURRENT']) })
  }

  function buildVersions(untilMs = Infinity): SecretVersions {
    const versions = new SecretVersions()
    for (const { apply } of writes.filter(({ atMs }) => atMs <= untilMs)) {
      apply(versions)
    }
    return versions
  }

  function write(apply: Write): object {
    // This throws if the write conflicts with the latest versions.
    apply(buildVersions())
    writes.push({ atMs: clock.nowMs(), apply })
    return {}
  }

  function respond(command: Command): object {
    if (command instanceof GetSecretValueCommand) {
      const { VersionId: id, VersionStage: stage } = command.input
      const version = buildVersions(clock.nowMs() - LAG_MS).find({ id, stage })
      return { VersionId: version.id, SecretString: version.text }
    }
    if (command instanceof PutSecretValueCommand) {
      const { ClientRequestToken = randomUUID(), SecretString, VersionStages = ['AWSCURRENT'] } = command.input
      return write((versions) => versions.put(ClientRequestToken, SecretString!, VersionStages))
    }
    if (command.input.RemoveFromVersionId !== buildVersions().find({}).id) {
      throw new ServiceError('InvalidParameterException', 'The label is attached to another version.')
    }
    return write((versions) => versions.move('AWSCURRENT', command.input.MoveToVersionId!))
  }

  const passwords = new Map<string, string>()
  const rotation: Rotation = {
    client: { send: (command: Command) => Promise.resolve(command).then(respond) } as unknown as SecretsManagerClient,
    clock,
    secrets: { relay: 'relay' },
    strategy,
    nameOfNext: ({ name }) => Promise.resolve(name),
    make: ({ name, password }) => Promise.resolve(void passwords.set(name, password)),
    check: () => Promise.resolve(),
  }
  const context = { clock, deadline: deadlineAfter(clock, 840_000) }
  const retry = (event: unknown, work: () => Promise<unknown>) =>
    createTransientErrorRetrier(event, context, { log: () => undefined })(work)

  return { clock, rotation, retry, passwords, getLogin: () => JSON.parse(buildVersions().find({}).text) as Login }
}

describe('if reads from Secrets Manager are stale', () => {
  it.each([
    ['no value', undefined],
    ['an empty value', ''],
  ])('a deployment creates the user for a secret with %s', async (_, initialValue) => {
    const { rotation, retry, passwords, getLogin } = setUpLaggingSecret(initialValue)

    await retry(CREATE, async () => {
      await fillEmptySecrets(rotation.client, rotation.secrets, () => Promise.resolve('shop_relay'))
      await applySecrets(rotation, new Map())
    })

    expect([...passwords]).toEqual([['shop_relay', getLogin().password]])
  })

  it('a deployment fails immediately if a secret is malformed', async () => {
    const { clock, rotation, retry } = setUpLaggingSecret('{}')

    const deployed = retry(CREATE, () => applySecrets(rotation, new Map()))

    await expect(deployed).rejects.toMatchObject({ code: 'SecretInvalid' })
    expect(clock.slept).toEqual([])
  })

  it.each([
    ['alternating-users', 1],
    ['alternating-users', 2],
    ['single-user', 1],
    ['single-user', 2],
  ] as const)('the %s rotation ends with a working password after %i runs of each step', async (strategy, runs) => {
    const { rotation, retry, passwords, getLogin } = setUpLaggingSecret(FIRST_LOGIN, strategy)

    for (const Step of ['createSecret', 'setSecret', 'testSecret', 'finishSecret'] as const) {
      const step = { Step, SecretId: 'relay', ClientRequestToken: 'second' }
      for (let run = 0; run < runs; run++) {
        await retry(step, () => rotate(step, rotation))
      }
    }

    const { username, password } = getLogin()
    expect(password).not.toBe('first')
    expect([...passwords]).toEqual([[username, password]])
  })
})
