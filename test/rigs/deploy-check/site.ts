import assert from 'node:assert'
import { ExecuteStatementCommand, RDSDataClient, type SqlParameter } from '@aws-sdk/client-rds-data'
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { CleanUp } from '../../../scripts/support/cleanup.js'
import { pickFreePort } from '../../../scripts/support/ports.js'
import { mustSucceed, runProgram, type Program } from '../../../scripts/support/program.js'
import { ACCOUNT, REGION } from '../../../src/local/protocol/service-call.js'
import { resolveBuiltFile } from '../../../src/local/lambda/package-root.js'
import { startLocalStack, type LocalStackDescription } from '../../../src/local/stack.js'
import { openAccount, type Account } from './account.js'
import { createCdk, credentials, type Cdk, type CdkOptions, buildEmulatorEnvironment } from './cdk.js'
import { startMiniStack } from './ministack.js'

/** The service's database. The local stack always installs its own outbox, which is in another database. */
const DATABASE = 'shop'
const CLUSTER_ARN = `arn:aws:rds:${REGION}:${ACCOUNT}:cluster:orders`

/** A MiniStack account, a cluster served by the local Data API, and a CDK CLI configured for both. */
export interface Site {
  readonly account: Account
  /** The address of MiniStack. */
  readonly endpoint: string
  readonly cluster: { readonly clusterArn: string; readonly secretArn: string; readonly database: string }
  readonly cdk: Cdk
  readonly miniStack: Program
  readonly directory: string
  /** Writes an event using an AWS SDK client and returns its ID. The default schema is `outbox`. */
  write(eventType: string, destination?: string, schema?: string): Promise<string>
  /** Runs a statement as the master user. */
  execute(sql: string): Promise<unknown>
  /** Returns a query's only row, with its columns as text. */
  row(sql: string, parameters?: Readonly<Record<string, string>>): Promise<Readonly<Record<string, string | null>>>
  /** Runs this repository's CLI against the cluster. Throws if the command fails. */
  outbox(...args: readonly string[]): Promise<void>
  /** Writes a configuration file and returns the CDK arguments that select it. */
  configured(name: string, config: object): Promise<readonly string[]>
  readonly description: LocalStackDescription
}

export interface SiteOptions {
  readonly executable: string
  /** Whether MiniStack enforces IAM. */
  readonly iam: 'enforced' | 'ignored'
  readonly app: CdkOptions['app']
  readonly cleanUp: CleanUp
  readonly signal: AbortSignal
}

export async function openSite({ executable, iam, app, cleanUp, signal }: SiteOptions): Promise<Site> {
  const directory = await cleanUp.directory()
  const port = await pickFreePort()
  const local = await startLocalStack({
    port: 0,
    relays: 0,
    resourceArn: CLUSTER_ARN,
    // MiniStack stores the master user's secret and the secrets that CloudFormation creates for the functions.
    secretsEndpoint: `http://127.0.0.1:${port}`,
  })
  cleanUp.add(() => local.stop())
  const { description } = local

  const { endpoint, program } = await startMiniStack({
    executable,
    directory,
    port,
    // The functions inherit this variable, so the template doesn't need to set it.
    env: { AWS_ENDPOINT_URL_RDS_DATA: description.endpoint, ...(iam === 'enforced' ? { AUTH: 'true' } : {}) },
    cleanUp,
    signal,
  })

  const client = new RDSDataClient({ endpoint: description.endpoint, region: REGION, credentials })
  const secretArn = await createSecret(endpoint, 'orders-master', { username: 'postgres', password: 'none' })
  const resourceArn = CLUSTER_ARN
  const execute = (sql: string, parameters: SqlParameter[] = [], database = DATABASE) =>
    client.send(
      new ExecuteStatementCommand({ resourceArn, secretArn, database, sql, parameters, formatRecordsAs: 'JSON' }),
    )
  await execute(`CREATE DATABASE ${DATABASE}`, [], description.database)

  const row: Site['row'] = async (sql, parameters = {}) => {
    const { formattedRecords = '[]' } = await execute(
      sql,
      Object.entries(parameters).map(([name, stringValue]) => ({ name, value: { stringValue } })),
    )
    const [firstRow] = JSON.parse(formattedRecords) as readonly Readonly<Record<string, string | null>>[]
    assert(firstRow, `no row answers ${sql}`)
    return firstRow
  }

  return {
    account: openAccount(endpoint, signal),
    endpoint,
    cluster: { clusterArn: resourceArn, secretArn, database: DATABASE },
    cdk: createCdk({ endpoint, directory, iam, app, signal }),
    miniStack: program,
    directory,
    description,
    execute,
    row,
    async write(eventType, destination, schema = 'outbox') {
      const { records } = await client.send(
        new ExecuteStatementCommand({
          resourceArn,
          secretArn,
          database: DATABASE,
          sql: `INSERT INTO ${schema}.events (event_type, payload, destination) VALUES (:type, :payload, :destination) RETURNING id::text`,
          parameters: [
            { name: 'type', value: { stringValue: eventType } },
            { name: 'payload', value: { stringValue: '{"orderId": 42}' } },
            { name: 'destination', value: destination === undefined ? { isNull: true } : { stringValue: destination } },
          ],
        }),
      )
      const id = records?.[0]?.[0]?.stringValue
      assert(id, 'the INSERT returned no id')
      return id
    },
    async outbox(...args) {
      const env = {
        ...buildEmulatorEnvironment(description.endpoint),
        OUTBOX_CLUSTER_ARN: resourceArn,
        OUTBOX_SECRET_ARN: secretArn,
        OUTBOX_DATABASE: DATABASE,
      }
      const logFile = path.join(directory, 'logs', 'outbox.log')
      mustSucceed(
        await runProgram(process.execPath, [resolveBuiltFile('esm', 'bin', 'outbox.js'), ...args], {
          env,
          logFile,
          signal,
        }),
      )
    },
    async configured(name, config) {
      const file = path.join(directory, `${name}.json`)
      await writeFile(file, JSON.stringify(config, undefined, 2))
      return ['-c', `config=${file}`]
    },
  }
}

async function createSecret(endpoint: string, name: string, value: object): Promise<string> {
  const client = new SecretsManagerClient({ endpoint, region: REGION, credentials })
  const { ARN } = await client.send(new CreateSecretCommand({ Name: name, SecretString: JSON.stringify(value) }))
  assert(ARN, `the secret ${name} got no ARN`)
  return ARN
}
