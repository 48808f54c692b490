import pg from 'pg'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createDataApi, type DataApi } from '../../../src/local/data-api/data-api.js'
import { createPostgresBackend } from '../../../src/local/data-api/postgres/backend.js'
import { startEndpoint, type Endpoint } from '../../../src/local/endpoint/endpoint.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { createRemoteSecrets } from '../../../src/local/secrets/remote.js'
import { createSecretsManager } from '../../../src/local/secrets/secrets-manager.js'
import { freshDatabase } from '../../support/database/postgres.js'

const resourceArn = 'arn:aws:rds:eu-central-1:111122223333:cluster:orders'
const secrets = createSecretsManager({ rotate: () => Promise.resolve(), log: () => undefined })
let endpoint: Endpoint
let dataApi: DataApi
let remote: ReturnType<typeof createRemoteSecrets>
let database: string

beforeAll(async () => {
  const db = await freshDatabase('secrets')
  database = db.name
  endpoint = await startEndpoint(0, (request) => secrets.handle(request))
  remote = createRemoteSecrets(endpoint.url)
  const { hostname: host, port } = new URL(db.url())
  dataApi = createDataApi({ server: { host, port: Number(port) }, resourceArn, readSecret: (arn) => remote.read(arn) })
})
afterAll(async () => {
  await dataApi.stop()
  remote.stop()
  await endpoint.stop()
})

async function select(secretArn: string, from = dataApi, inDatabase = database) {
  const body = Buffer.from(
    JSON.stringify({ resourceArn, secretArn, database: inDatabase, sql: 'SELECT current_user::text' }),
  )
  const response = await from.handle({ method: 'POST', path: '/Execute', headers: { authorization: 'any' }, body })
  return {
    fault: response.headers['x-amzn-errortype']?.split(':')[0],
    ...(JSON.parse(response.body.toString()) as object),
  }
}

describe('the local Data API with an external Secrets Manager', () => {
  it('logs in as the user that the secret names', async () => {
    const arn = secrets.create('owner', '{"username":"postgres","password":"any","engine":"postgres"}')
    expect(await select(arn)).toMatchObject({ records: [[{ stringValue: 'postgres' }]] })
  })

  it('returns SecretsErrorException for an unreadable secret and InvalidSecretException for one without a password', async () => {
    expect(await select(`${resourceArn}-none`)).toMatchObject({ fault: 'SecretsErrorException' })

    const arn = secrets.create('half', '{"username":"postgres"}')
    const response = await select(arn)
    expect(response).toMatchObject({ fault: 'InvalidSecretException' })
    expect(JSON.stringify(response)).not.toContain('postgres"')

    await endpoint.stop()
    expect(await select(arn)).toMatchObject({ fault: 'SecretsErrorException' })
  })

  it("rejects a user's old password within seconds of a change, despite open connections", async () => {
    const postgres = await startPostgres({ passwordsOf: ['clerk'] })
    const passwordApi = createDataApi({
      server: postgres,
      resourceArn,
      readSecret: (arn) => Promise.resolve(secrets.read(arn)),
    })
    const owner = new pg.Client(postgres.url())
    try {
      await owner.connect()
      await owner.query("CREATE ROLE clerk LOGIN PASSWORD 'old'")
      const oldSecret = secrets.create('before', '{"username":"clerk","password":"old"}')
      const newSecret = secrets.create('after', '{"username":"clerk","password":"new"}')
      const clerk = { records: [[{ stringValue: 'clerk' }]] }
      expect(await select(oldSecret, passwordApi, 'postgres')).toMatchObject(clerk)

      await owner.query("ALTER ROLE clerk PASSWORD 'new'")
      const authError = expect.stringContaining('password authentication failed for user "clerk"') as string
      // Polling keeps the open connection in use.
      await expect.poll(() => select(oldSecret, passwordApi, 'postgres')).toMatchObject({ message: authError })
      expect(await select(oldSecret, passwordApi, 'postgres')).toMatchObject({ message: authError })
      expect(await select(newSecret, passwordApi, 'postgres')).toMatchObject(clerk)
    } finally {
      await owner.end()
      await passwordApi.stop()
      await postgres.stop()
    }
  })

  it("rejects a secretsEndpoint that isn't a URL", () => {
    expect(() => createRemoteSecrets('localhost:4600')).toThrow(
      'secretsEndpoint is "localhost:4600", but must be a URL',
    )
  })
})

it("the local Data API reuses an idle connection when the user's connection limit is reached", async () => {
  const db = await freshDatabase('connection_limit')
  const { hostname: host, port } = new URL(db.url())
  const backend = createPostgresBackend({ host, port: Number(port) })
  onTestFinished(() => backend.close())
  const owner = await backend.open({ user: 'postgres', password: 'any' }, db.name)
  await owner.run(backend.bind(`CREATE ROLE ${db.name} LOGIN CONNECTION LIMIT 1`, []))
  const open = () => backend.open({ user: db.name, password: 'any' }, db.name)

  const first = await open()
  await expect(open()).rejects.toThrow('too many connections')
  first.release()
  await expect.poll(async () => (await open()).id).toBe(first.id)
})
