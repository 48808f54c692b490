import {
  CreateSecretCommand,
  DescribeSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  RotateSecretCommand,
  SecretsManagerClient,
  UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startEndpoint, type Endpoint } from '../../../src/local/endpoint/endpoint.js'
import { createSecretsManager } from '../../../src/local/secrets/secrets-manager.js'
import type { RotationStep } from '../../../src/secrets/rotation.js'
import { sdkOptions } from '../../support/local-stack/local-services.js'

let endpoint: Endpoint
let client: SecretsManagerClient
const steps: RotationStep[] = []
const lines: string[] = []
let rotate: (event: RotationStep) => Promise<void> = () => Promise.resolve()
const secrets = createSecretsManager({
  rotate: (event) => {
    steps.push(event)
    return rotate(event)
  },
  log: (line) => lines.push(line),
})

beforeAll(async () => {
  endpoint = await startEndpoint(0, (request) => secrets.handle(request))
  client = new SecretsManagerClient(sdkOptions(endpoint.url))
})
afterAll(async () => {
  client.destroy()
  await endpoint.stop()
  await secrets.stop()
})

const get = (SecretId: string, options: { readonly VersionId?: string; readonly VersionStage?: string } = {}) =>
  client.send(new GetSecretValueCommand({ SecretId, ...options }))
const put = (
  SecretId: string,
  SecretString: string,
  options: { ClientRequestToken?: string; VersionStages?: string[] } = {},
) => client.send(new PutSecretValueCommand({ SecretId, SecretString, ...options }))
const token = (digit: number) => `00000000-0000-4000-8000-00000000000${digit}`

describe('the Secrets Manager emulator', () => {
  it('returns a secret by its name or ARN', async () => {
    const arn = secrets.create('one', 'first')

    expect(arn).toMatch(/^arn:aws:secretsmanager:us-east-1:000000000000:secret:one-\w{6}$/)
    expect(await get('one')).toMatchObject({
      ARN: arn,
      Name: 'one',
      SecretString: 'first',
      VersionStages: ['AWSCURRENT'],
    })
    expect(await get(arn)).toMatchObject({ SecretString: 'first' })
  })

  it('creates a secret and rejects a duplicate name', async () => {
    const createSecret = () => client.send(new CreateSecretCommand({ Name: 'made', SecretString: 'first' }))
    expect((await createSecret()).ARN).toBe((await get('made')).ARN)
    await expect(createSecret()).rejects.toMatchObject({ name: 'ResourceExistsException' })
  })

  it('returns ResourceNotFoundException for a missing secret or version', async () => {
    await expect(get('nothing')).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
      message: "Secrets Manager can't find the specified secret.",
    })

    secrets.create('alone', 'first')
    await expect(get('alone', { VersionStage: 'AWSPENDING' })).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
      message: "Secrets Manager can't find the specified secret value for staging label: AWSPENDING",
    })
  })

  it('labels the replaced version AWSPREVIOUS and drops unlabeled versions', async () => {
    secrets.create('turns', 'first')
    await put('turns', 'second', { ClientRequestToken: token(2) })
    await put('turns', 'third', { ClientRequestToken: token(3) })

    expect(await get('turns')).toMatchObject({ SecretString: 'third' })
    expect(await get('turns', { VersionStage: 'AWSPREVIOUS' })).toMatchObject({ SecretString: 'second' })
    const { VersionIdsToStages } = await client.send(new DescribeSecretCommand({ SecretId: 'turns' }))
    expect(VersionIdsToStages).toEqual({ [token(2)]: ['AWSPREVIOUS'], [token(3)]: ['AWSCURRENT'] })
  })

  it('stores a version idempotently and rejects a different value with the same ID', async () => {
    secrets.create('once', 'first')
    const pending = { ClientRequestToken: token(4), VersionStages: ['AWSPENDING'] }

    await put('once', 'next', pending)
    await put('once', 'next', pending)

    await expect(put('once', 'other', pending)).rejects.toMatchObject({ name: 'ResourceExistsException' })
    expect(await get('once')).toMatchObject({ SecretString: 'first' })
    expect(await get('once', { VersionId: token(4), VersionStage: 'AWSPENDING' })).toMatchObject({
      SecretString: 'next',
    })
  })

  it('requires RemoveFromVersionId to move AWSCURRENT to another version', async () => {
    secrets.create('moved', 'first')
    const { VersionId: first } = await get('moved')
    await put('moved', 'next', { ClientRequestToken: token(5), VersionStages: ['AWSPENDING'] })
    const move = { SecretId: 'moved', VersionStage: 'AWSCURRENT', MoveToVersionId: token(5) }

    await expect(client.send(new UpdateSecretVersionStageCommand(move))).rejects.toMatchObject({
      name: 'InvalidParameterException',
    })

    await client.send(new UpdateSecretVersionStageCommand({ ...move, RemoveFromVersionId: first }))
    expect(await get('moved')).toMatchObject({ SecretString: 'next' })
    expect(await get('moved', { VersionStage: 'AWSPREVIOUS' })).toMatchObject({ SecretString: 'first' })
  })

  it('resumes an unfinished rotation and runs all four steps with the same token', async () => {
    const arn = secrets.create('rotated', 'first')
    rotate = async ({ Step, ClientRequestToken }) => {
      if (Step === 'createSecret') {
        await put(arn, 'next', { ClientRequestToken, VersionStages: ['AWSPENDING'] })
      }
      if (Step === 'setSecret') {
        throw new Error('the database is away')
      }
    }
    const startRotation = async () => (await client.send(new RotateSecretCommand({ SecretId: 'rotated' }))).VersionId

    const first = await startRotation()
    await expect.poll(() => lines.join()).toContain(`the rotation of ${arn} failed: the database is away`)
    expect(steps.map(({ Step }) => Step)).toEqual(['createSecret', 'setSecret'])
    await expect(get(arn, { VersionId: first, VersionStage: 'AWSCURRENT' })).rejects.toMatchObject({
      name: 'InvalidRequestException',
    })

    rotate = () => Promise.resolve()
    await expect(startRotation()).rejects.toMatchObject({
      name: 'InvalidRequestException',
      message: "A previous rotation isn't complete. That rotation will be reattempted.",
    })
    await expect.poll(() => steps.length).toBe(6)
    expect(steps.slice(2)).toEqual(
      ['createSecret', 'setSecret', 'testSecret', 'finishSecret'].map((Step) => ({
        Step,
        SecretId: arn,
        ClientRequestToken: first,
      })),
    )
  })
})
