import { CreateSecretCommand, PutSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { Template } from 'aws-cdk-lib/assertions'
import pg from 'pg'
import { expect, it, onTestFinished } from 'vitest'
import { buildLambdaEnvironment } from '../../src/local/lambda/environment.js'
import { LocalFunction } from '../../src/local/lambda/local-function.js'
import { resolveBuiltFile, resolveHandlerBundle } from '../../src/local/lambda/package-root.js'
import { startLocalStack } from '../../src/local/stack.js'
import { type LoginName, loginSecretArn, RESOURCE_ARN } from '../../src/local/setup/database.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { type Delivery, readQueue } from '../support/destinations/queue-reader.js'
import { manyDestinations, manyRoutes, names, resolveResources, getFunctionVariables } from './large-config.js'
import { exampleStack, resource } from './synthesis.js'

const destinations = manyDestinations(() => ({ type: 'sqs', create: {} }) as const)

function synthesize(shift: number): Template {
  const cluster = { clusterArn: RESOURCE_ARN, secretArn: loginSecretArn('owner'), database: 'outbox' }
  return Template.fromStack(
    exampleStack({
      installation: 'local',
      cluster,
      destinations,
      routes: manyRoutes(shift),
      profile: 'drain',
      alarms: {},
    }),
  )
}

it(
  'a large stack delivers events after a deployment, an update, a rollback and queue replacement',
  { timeout: 300_000 },
  async () => {
    const local = await startLocalStack({ port: 0, relays: 0, config: { destinations, routes: manyRoutes(3) } })
    onTestFinished(() => local.stop())
    const { endpoint, databaseUrl, queues } = local.description

    const secrets = new SecretsManagerClient(sdkOptions(endpoint))
    const database = new pg.Client(databaseUrl)
    await database.connect()
    onTestFinished(() => {
      secrets.destroy()
      return database.end()
    })

    const queueUrl = (index: number): string => queues[names[index % names.length]!]!
    const createdSecretIds = new Set<string>()

    /** Writes the template's secrets like CloudFormation, then invokes the migration manually with an empty event. */
    async function deploy(template: Template, queueShift = 0): Promise<Record<'relay' | 'migrate', LocalFunction>> {
      const resources = Object.entries(
        resolveResources(template, (id) => {
          const [queue, user] = [/^Destinationteam(\d+)/.exec(id)?.[1], /^OutboxUsers([A-Z][a-z]+)/.exec(id)?.[1]]
          if (queue !== undefined) {
            return queueUrl(Number(queue) + queueShift)
          }
          return user === undefined ? id : loginSecretArn(user.toLowerCase() as LoginName)
        }),
      )

      for (const [id, { Properties }] of resources.filter(([, { Type }]) => Type === 'AWS::SecretsManager::Secret')) {
        const { SecretString } = Properties
        if (typeof SecretString !== 'string') {
          continue
        }
        if (createdSecretIds.has(id)) {
          await secrets.send(new PutSecretValueCommand({ SecretId: id, SecretString }))
        } else {
          await secrets.send(new CreateSecretCommand({ Name: id, SecretString }))
        }
        createdSecretIds.add(id)
      }

      const start = (name: 'relay' | 'migrate'): LocalFunction => {
        const [, definition] = resources.find(
          ([id, { Type }]) => Type === 'AWS::Lambda::Function' && id.toLowerCase().includes(name),
        )!
        const environment = { ...buildLambdaEnvironment(name, endpoint), ...getFunctionVariables(definition) }
        const hostPath = resolveBuiltFile('local', 'lambda-host.mjs')
        const localFunction = new LocalFunction(
          { name, hostPath, modulePath: resolveHandlerBundle(name), timeoutSeconds: 90, environment },
          () => undefined,
        )
        onTestFinished(() => localFunction.stop())
        return localFunction
      }

      const migrate = start('migrate')
      expect((await migrate.invoke()).error).toBeNull()
      return { migrate, relay: start('relay') }
    }

    /** Sends an event through each of the last 100 routes and expects it in the queue that is offset by `shift`. */
    async function expectDelivery(relay: LocalFunction, shift: number): Promise<void> {
      const { rows } = await database.query(
        `INSERT INTO outbox.events (event_type, payload)
       SELECT replace(pattern, '*', 'v1'), to_json(position - 1)
       FROM unnest($1::text[]) WITH ORDINALITY AS route (pattern, position)
       RETURNING id`,
        [
          manyRoutes()
            .slice(900)
            .map(({ eventType }) => eventType),
        ],
      )
      expect((await relay.invoke()).error).toBeNull()
      // A request that times out is repeated, so a queue may also have duplicates, even of an earlier call's events.
      const isNew = ({ eventId }: Delivery): boolean => rows.some(({ id }) => id === eventId)
      for (const index of names.keys()) {
        const deliveries = await readQueue(endpoint, queueUrl(index + shift), (read) => read.some(isNew))
        expect(new Set(deliveries.filter(isNew).map(({ data }) => data))).toEqual(new Set([index]))
      }
    }

    const [first, second] = [synthesize(0), synthesize(1)]
    // CloudFormation runs the migration again only if its properties differ.
    expect(resource(second, 'Custom::OutboxMigration', '').Properties).not.toEqual(
      resource(first, 'Custom::OutboxMigration', '').Properties,
    )

    const { relay, migrate } = await deploy(first)
    await expectDelivery(relay, 0)

    await deploy(second)
    await expectDelivery(relay, 1)

    await deploy(first)
    await expectDelivery(relay, 0)

    await deploy(first, 7)
    await expectDelivery(relay, 7)

    const rotation = { SecretId: loginSecretArn('relay'), ClientRequestToken: crypto.randomUUID() }
    expect((await migrate.invoke({ ...rotation, Step: 'createSecret' })).error).toBeNull()
  },
)
