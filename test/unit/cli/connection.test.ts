import { describe, expect, it } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { readConnection, type ConnectionOptions } from '../../../src/cli/options/connection.js'
import { createDeploymentParser, readDeploymentFile } from '../../../src/cli/options/deployment-file.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'

const clusterArn = 'arn:aws:rds:us-east-1:000000000000:cluster:orders'
const secretArn = 'arn:aws:secretsmanager:us-east-1:000000000000:secret:orders'
const dataApi = { OUTBOX_CLUSTER_ARN: clusterArn, OUTBOX_SECRET_ARN: secretArn, OUTBOX_DATABASE: 'shop' }
const url = 'postgres://app@127.0.0.1/orders'
const withPassword = 'postgres://app:hunter2@127.0.0.1/orders'

describe("the CLI's database connection", () => {
  it.each<[string, Partial<ConnectionOptions>, Record<string, string>, object]>([
    [
      '--database-url instead of OUTBOX_DATABASE_URL',
      { databaseUrl: url },
      { OUTBOX_DATABASE_URL: withPassword },
      { url },
    ],
    [
      'OUTBOX_DATABASE_URL instead of the cluster and secret variables',
      {},
      { ...dataApi, OUTBOX_DATABASE_URL: url },
      { url, secretArn: undefined },
    ],
    [
      '--cluster-arn instead of OUTBOX_DATABASE_URL',
      { clusterArn },
      { ...dataApi, OUTBOX_DATABASE_URL: url },
      { kind: 'data-api' },
    ],
    ['the cluster if OUTBOX_DATABASE_URL is empty', {}, { ...dataApi, OUTBOX_DATABASE_URL: '' }, { kind: 'data-api' }],
    ['--secret-arn even if the URL has a password', { databaseUrl: withPassword, secretArn }, {}, { secretArn }],
    [
      'OUTBOX_SECRET_ARN if the URL has no password',
      { databaseUrl: url },
      { OUTBOX_SECRET_ARN: secretArn },
      { secretArn },
    ],
    [
      "the URL's password instead of OUTBOX_SECRET_ARN",
      { databaseUrl: withPassword },
      { OUTBOX_SECRET_ARN: secretArn },
      { secretArn: undefined },
    ],
    [
      'IAM authentication instead of OUTBOX_SECRET_ARN',
      { databaseUrl: `${url}?auth=iam` },
      { OUTBOX_SECRET_ARN: secretArn },
      { secretArn: undefined },
    ],
  ])('uses %s', (_, flags, environment, expected) => {
    expect(readConnection({ ...flags, timeout: 60 }, fakeTerminal({ environment })).databaseOptions).toMatchObject(
      expected,
    )
  })

  const readWithUrl = (OUTBOX_DATABASE_URL: string): object =>
    readDeploymentFile(
      'examples/config/existing-cluster.json',
      {},
      fakeTerminal({ environment: { OUTBOX_DATABASE_URL } }),
    ).outbox

  it("prefers the URL to the configuration file's cluster if both specify the same database", () => {
    expect(readWithUrl(url)).toEqual({ database: 'orders', installation: 'orders' })
  })

  it('is rejected if the URL and the configuration file specify different databases', () => {
    expect(() => readWithUrl(`${url}2`)).toThrow(
      'cluster.database is "orders", but the database in OUTBOX_DATABASE_URL is "orders2"',
    )
  })

  it("rejects --take-over-from if the configuration file's source would change", () => {
    const read = (file: string) => () =>
      readDeploymentFile(`examples/config/${file}`, { takeOverFrom: 'previous' }, fakeTerminal())

    expect(read('minimal.json')).toThrow('source is missing, but a takeover requires it')
    expect(read('mysql.json')).not.toThrow()
  })

  it('accepts a MySQL URL without a database if the configuration file specifies one', () => {
    const flags = { databaseUrl: 'mysql://relay@127.0.0.1', timeout: 60 }
    const { outbox } = readDeploymentFile('examples/config/mysql.json', flags, fakeTerminal())

    expect(readConnection({ ...flags, ...outbox }, fakeTerminal()).databaseOptions).toMatchObject({
      url: flags.databaseUrl,
    })
  })

  it('requires a database URL if the configuration file has no cluster ARN', () => {
    const cluster = {
      endpoint: { engine: 'postgres', host: 'localhost' },
      secretArn: `${secretArn}-AbCdEf`,
      database: 'orders',
    }
    const config = { cluster, destinations: { queue: { type: 'sqs', create: {} } } }

    expect(() => createDeploymentParser({}, fakeTerminal())(config)).toThrow('set OUTBOX_DATABASE_URL')
    expect(createDeploymentParser({ databaseUrl: url }, fakeTerminal())(config).outbox).toEqual({ database: 'orders' })
  })
})

describe('a password in an invalid command', () => {
  it.each([
    [
      ['status', `--database-uri=${withPassword}`],
      "unknown option '--database-uri=postgres://app:***@127.0.0.1/orders'",
    ],
    [[`--database-url=${url}?password=hunter2`, 'status'], 'password=***'],
    [['show', 'mysql://app:hunter2  @/#hunter2@127.0.0.1'], 'mysql://app:***@127.0.0.1'],
    [[withPassword], 'unknown command'],
    [['migrate', '--config', withPassword], 'cannot be read'],
    [['doctor', '--database', withPassword], '--database is a URL. To connect with a URL, use --database-url'],
    [['doctor', '--database-url', 'postgres://app:hunter2#@127.0.0.1/orders'], 'percent-encode special characters'],
    [['status', '--database-url', withPassword, '--cluster-arn', clusterArn], 'cannot be used with'],
    [
      ['status', '--database-url', withPassword, '--database', 'shop'],
      '--database-url specifies the database "orders"',
    ],
  ])('is omitted from the output of %j', async (args, message) => {
    const terminal = fakeTerminal()
    expect(await runCli(args, terminal)).not.toBe(0)

    const output = terminal.outText() + terminal.errText()
    expect(output).toContain(message)
    expect(output).not.toContain('hunter2')
  })
})
