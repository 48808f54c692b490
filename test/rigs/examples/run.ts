// Runs the example programs and checks that each writes one order and one event, that the message arrives byte for
// byte, and that a duplicate has no effect.
//
// Usage: `npx tsx test/rigs/examples/run.ts [name...]`. By default, all examples run.
//
// Requires PHP with PDO and Illuminate, Python, Go, a JDK, Maven and `mysqld` on the PATH. Other dependencies are
// installed in a temporary folder. The Spring example also consumes from Kafka.
// `php-own-table` and `spring-own-table` are adopted under load.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { DeleteMessageCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import mysql from 'mysql2/promise'
import pg from 'pg'
import { type RunTools, withTools } from '../../../scripts/support/cleanup.js'
import { runProgram } from '../../../scripts/support/program.js'
import { reportResults } from '../../../scripts/support/results.js'
import { runSteps, type Step } from '../../../scripts/support/steps.js'
import { startLocalStack } from '../../../src/local/stack.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { sdkOptions } from '../../support/local-stack/local-services.js'
import { checkAdoption, type OwnTableExample } from './adoption.js'
import { checkKafkaConsumer, type KafkaConsumer } from './kafka-consumer.js'

const CUSTOMER = 'Zoë 📦'
const folder = await mkdtemp(path.join(tmpdir(), 'outbox-examples-'))
const ended = new AbortController()

const run = async (
  directory: string,
  environment: Readonly<Record<string, string>>,
  command: string,
  ...args: readonly string[]
) => {
  const options = { cwd: directory, env: { ...process.env, ...environment }, limitSeconds: 600, signal: ended.signal }
  const { code, output } = await runProgram(command, args, options)
  assert.equal(code, 0, `${command} failed: ${output}`)
}

interface Example {
  /** The consumer is only tested on the first engine. */
  readonly engines: readonly EngineName[]
  /** Fetches and builds. */
  readonly prepare?: () => Promise<void>
  /** Commits one order for CUSTOMER and rolls back another. `url` connects as the service's database user. */
  place(url: URL): Promise<void>
  count?(url: URL, message: string): Promise<void>
}

function php(kind: 'pdo' | 'laravel', placeOrder: string, countOrder: string): Omit<Example, 'engines'> {
  const service = (url: URL, file: string, ...args: readonly string[]) => {
    const driver = url.protocol === 'mysql:' ? 'mysql' : 'pgsql'
    const { hostname: host, port, username, password } = url
    const connection = JSON.stringify({ driver, host, port, database: url.pathname.slice(1), username, password })
    return run('.', {}, 'php', 'test/db/mysql/php/service.php', kind, file, connection, ...args)
  }
  return {
    async place(url) {
      await service(url, placeOrder, CUSTOMER)
      await assert.rejects(service(url, placeOrder, CUSTOMER, 'fail'), /the card was refused/)
    },
    count: (url, message) => service(url, countOrder, message, 'consume'),
  }
}

const python = path.join(folder, 'python/bin/python')
const sqlalchemyUrl = ({ href }: URL) => ({
  DATABASE_URL: href.replace('mysql:', 'mysql+pymysql:').replace(/^postgres(ql)?:/, 'postgresql+psycopg:'),
})
const spring = path.join(folder, 'spring')
const springJar = ['-XX:TieredStopAtLevel=1', '-jar', path.join(spring, 'target/shop-1.jar')]
const springDatabase = ({ hostname, port, pathname, username, password }: URL): Record<string, string> => ({
  SPRING_DATASOURCE_URL: `jdbc:postgresql://${hostname}:${port}${pathname}`,
  SPRING_DATASOURCE_USERNAME: username,
  SPRING_DATASOURCE_PASSWORD: password,
})
const springShop = (url: URL, ...messages: readonly string[]): Promise<void> =>
  run(spring, springDatabase(url), 'java', ...springJar, ...messages)
const springListener: KafkaConsumer = async (url, bootstrapServers, signal) => {
  const env = {
    ...process.env,
    ...springDatabase(url),
    SPRING_PROFILES_ACTIVE: 'kafka',
    SPRING_KAFKA_BOOTSTRAP_SERVERS: bootstrapServers,
  }
  await promisify(execFile)('java', springJar, { env, signal, timeout: 300_000 })
}

async function buildSpring(): Promise<void> {
  await cp('examples/spring', spring, { recursive: true })
  await cp('test/rigs/examples/load/Load.java', path.join(spring, 'src/main/java/shop/Load.java'))
  await run(spring, {}, 'mvn', '-B', '-q', 'package')
}

const examples: Readonly<Record<string, Example>> = {
  php: {
    engines: ['mysql', 'postgres'],
    ...php('pdo', 'examples/php/place-order.php', 'examples/php/count-order.php'),
  },
  laravel: {
    engines: ['mysql'],
    ...php('laravel', 'examples/laravel/PlaceOrder.php', 'examples/laravel/CountOrder.php'),
  },
  python: {
    engines: ['postgres', 'mysql'],
    async prepare() {
      await run('.', {}, 'python3', '-m', 'venv', path.join(folder, 'python'))
      await run('.', {}, python, '-m', 'pip', 'install', '--quiet', '-r', 'examples/python/requirements.txt')
    },
    place: (url) => run('examples/python', sqlalchemyUrl(url), python, 'place_order.py'),
    count: (url, message) => run('examples/python', sqlalchemyUrl(url), python, 'count_order.py', message),
  },
  spring: {
    engines: ['postgres'],
    place: (url) => springShop(url),
    count: (url, message) => springShop(url, message),
  },
  go: { engines: ['postgres'], place: ({ href }) => run('examples/go', { DATABASE_URL: href }, 'go', 'run', '.') },
}

const WRITERS = 4
const ownTableExamples: Readonly<Record<string, OwnTableExample>> = {
  'php-own-table': {
    engine: 'mysql',
    sqlFile: 'examples/php/own-table.sql',
    writers({ hostname, port, pathname, username, password }) {
      const dsn = `mysql:host=${hostname};port=${port};dbname=${pathname.slice(1)};charset=utf8mb4`
      return Array.from({ length: WRITERS }, (_, writer) => ({
        command: ['php', 'test/rigs/examples/load/load.php', dsn, username, password, String(writer)],
      }))
    },
  },
  'spring-own-table': {
    engine: 'postgres',
    sqlFile: 'examples/spring/own-table.sql',
    writers: (url) => [
      {
        command: ['java', ...springJar, String(WRITERS)],
        environment: { ...springDatabase(url), SPRING_PROFILES_ACTIVE: 'load' },
      },
    ],
  },
}

/** Creates the service's tables and grants its outbox privileges. */
const schemaByEngine: Readonly<Record<EngineName, readonly string[]>> = {
  postgres: [
    `CREATE ROLE shop LOGIN PASSWORD 'any'`,
    'GRANT outbox_writer TO shop',
    'GRANT SELECT, INSERT ON outbox.inbox_events TO shop',
    'CREATE TABLE orders (id bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY, customer text NOT NULL, total numeric)',
    'CREATE TABLE customers (name text PRIMARY KEY, orders int NOT NULL DEFAULT 0)',
    'GRANT ALL ON orders, customers TO shop',
  ],
  mysql: [
    `CREATE USER shop IDENTIFIED BY 'any' DEFAULT ROLE outbox_writer`,
    'GRANT SELECT, INSERT ON outbox.inbox_events TO shop',
    'CREATE TABLE orders (id BIGINT AUTO_INCREMENT PRIMARY KEY, customer VARCHAR(255) NOT NULL, total DECIMAL(10, 2))',
    'CREATE TABLE customers (name VARCHAR(255) PRIMARY KEY, orders INT NOT NULL DEFAULT 0)',
    'GRANT ALL ON orders TO shop',
    'GRANT ALL ON customers TO shop',
  ],
}

async function check(engine: EngineName, example: Example, tools: RunTools): Promise<void> {
  const stack = await startLocalStack({
    port: 0,
    relays: 0,
    engine,
    config: { destinations: { orders: { type: 'sqs', create: { order: 'fifo' } } } },
  })
  tools.atEnd(() => stack.stop())

  const { databaseUrl, endpoint, queues } = stack.description
  const queue = new SQSClient(sdkOptions(endpoint))
  const database = engine === 'mysql' ? await mysql.createConnection(databaseUrl) : new pg.Client(databaseUrl)
  if (database instanceof pg.Client) {
    await database.connect()
  }
  tools.atEnd(() => database.end().finally(() => queue.destroy()))
  const query = async (sql: string): Promise<readonly Record<string, unknown>[]> => {
    if (database instanceof pg.Client) {
      return (await database.query<Record<string, unknown>>(sql)).rows
    }
    return (await database.query(sql))[0] as Record<string, unknown>[]
  }

  const url = Object.assign(new URL(databaseUrl), { username: 'shop', password: 'any', search: '' })
  for (const sql of [...schemaByEngine[engine], `INSERT INTO customers (name) VALUES ('${CUSTOMER}')`]) {
    await query(sql)
  }

  await example.place(url)
  const orders = await query('SELECT id, customer FROM orders')
  assert.equal(orders.length, 1, 'one order was placed, the other one was rolled back')
  assert.equal(orders[0]?.['customer'], CUSTOMER)

  await stack.invoke('relay')
  const { Messages = [] } = await queue.send(
    new ReceiveMessageCommand({
      QueueUrl: queues['orders'],
      MaxNumberOfMessages: 10,
      MessageSystemAttributeNames: ['MessageGroupId'],
    }),
  )
  assert.equal(Messages.length, 1, 'the event of the order that was rolled back does not exist')
  const [{ Body = '', Attributes, ReceiptHandle } = {}] = Messages
  await queue.send(new DeleteMessageCommand({ QueueUrl: queues['orders'], ReceiptHandle }))

  const payload = new RegExp(
    `"data":\\{"orderId": ?${String(orders[0]['id'])}, ?"customer": ?"${CUSTOMER}"\\}\\}$`,
    'u',
  )
  assert.match(Body, payload)
  assert.equal(Attributes?.MessageGroupId, `order-${String(orders[0]['id'])}`)

  if (example.count !== undefined && engine === example.engines[0]) {
    for (let copy = 1; copy <= 2; copy++) {
      await example.count(url, Body)
    }
    assert.deepEqual(
      (await query('SELECT orders FROM customers')).map(Object.values),
      [[1]],
      'a copy has no second effect',
    )
  }
}

const allNames = [...Object.keys(examples), ...Object.keys(ownTableExamples)]
const selectedNames = process.argv.length > 2 ? process.argv.slice(2) : allNames
const unknownName = selectedNames.find((name) => !allNames.includes(name))
if (unknownName !== undefined) {
  throw new Error(`there is no example ${unknownName}; allowed: ${allNames.join(', ')}`)
}

const steps: Step[] = []
function addStep(name: string, work: (tools: RunTools) => Promise<unknown>): void {
  steps.push({ name, check: () => withTools(name, work).then(() => 'passed') })
}

if (selectedNames.some((name) => name.startsWith('spring'))) {
  addStep('the Spring build', buildSpring)
}
for (const [name, example] of Object.entries(examples).filter(([name]) => selectedNames.includes(name))) {
  if (example.prepare !== undefined) {
    addStep(`the ${name} installation`, example.prepare)
  }
  for (const engine of example.engines) {
    addStep(`${name} on ${engine}`, (tools) => check(engine, example, tools))
  }
}
for (const [name, example] of Object.entries(ownTableExamples).filter(([name]) => selectedNames.includes(name))) {
  addStep(`${name} on ${example.engine}`, () => checkAdoption(name, example))
}
if (selectedNames.includes('spring')) {
  addStep('spring from Kafka', () => checkKafkaConsumer(schemaByEngine.postgres, CUSTOMER, springListener))
}

await withTools('examples', async (tools) => {
  tools.atEnd(() => {
    ended.abort()
    return rm(folder, { recursive: true, force: true, maxRetries: 5 })
  })
  reportResults(await runSteps('examples', steps))
})
