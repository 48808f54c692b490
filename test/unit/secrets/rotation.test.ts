import {
  GetSecretValueCommand,
  PutSecretValueCommand,
  type SecretsManagerClient,
  type UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager'
import { expect, it } from 'vitest'
import { SecretVersions } from '../../../src/local/secrets/version-stages.js'
import { applySecrets, rotate, type Rotation } from '../../../src/secrets/rotation.js'
import { readUsers } from '../../../src/secrets/user-secrets.js'

const steps = ['createSecret', 'setSecret', 'testSecret', 'finishSecret'] as const
const strategies = ['alternating-users', 'single-user'] as const

/** Creates a fake Secrets Manager client with one secret. */
function createSecretsManager() {
  const versions = new SecretVersions()
  versions.put('first', '{"username":"shop_relay","password":"first"}', ['AWSCURRENT'])
  async function send(command: GetSecretValueCommand | PutSecretValueCommand | UpdateSecretVersionStageCommand) {
    await Promise.resolve()
    if (command instanceof GetSecretValueCommand) {
      const { id, text } = versions.find({ id: command.input.VersionId, stage: command.input.VersionStage })
      return { VersionId: id, SecretString: text }
    }
    if (command instanceof PutSecretValueCommand) {
      return versions.put(command.input.ClientRequestToken!, command.input.SecretString!, command.input.VersionStages!)
    }
    versions.move('AWSCURRENT', command.input.MoveToVersionId!)
    return {}
  }
  return { send } as unknown as SecretsManagerClient
}

it.each(strategies.flatMap((strategy) => steps.map((step) => [strategy, step] as const)))(
  'the %s rotation ends with a working password even if a migration runs before %s',
  async (strategy, interruptedStep) => {
    const passwords = new Map<string, string>()
    const rotation: Rotation = {
      client: createSecretsManager(),
      clock: { epochMs: Date.now },
      secrets: { relay: 'relay' },
      strategy,
      nameOfNext: ({ name }) => Promise.resolve(name),
      make: ({ name, password }) => Promise.resolve(void passwords.set(name, password)),
      check: () => Promise.resolve(),
    }
    for (const Step of steps) {
      if (Step === interruptedStep) {
        await applySecrets(rotation, new Map())
      }
      await rotate({ Step, SecretId: 'relay', ClientRequestToken: 'second' }, rotation)
    }

    const [user] = await readUsers(rotation.client, rotation.secrets)

    expect(user!.password).not.toBe('first')
    expect(passwords.get(user!.name)).toBe(user!.password)
  },
)
