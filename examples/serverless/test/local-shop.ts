import { randomUUID } from 'node:crypto'
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { startLocalStack } from 'aurora-outbox-relay/local'
import type { LambdaFunctionURLEvent } from 'aws-lambda'
import { afterAll, expect, onTestFinished } from 'vitest'
import { connect } from '../src/database.js'

/** Starts a local stack for one test file. As in a new account, it has the outbox and the secrets, but nothing of the shop. */
export async function startShop() {
  const stack = await startLocalStack({ port: 0, relays: 0, inbox: 'off' })
  afterAll(() => stack.stop())

  // A profile would take precedence over the stack's credentials.
  delete process.env.AWS_PROFILE
  Object.assign(process.env, stack.environment)
  process.env.MASTER_SECRET_ARN = stack.description.secretArn
  process.env.ORDERS_SECRET_ARN = await createUserSecret('shop_orders')
  process.env.STOCK_SECRET_ARN = await createUserSecret('shop_stock')

  // The handlers read the environment when they are loaded, so they are imported only now.
  const migrate = async () => (await import('../src/migration/handler.js')).handler()

  const putOrder = async (id: string, body: unknown) => {
    const request = { rawPath: `/orders/${id}`, requestContext: { http: { method: 'PUT' } }, body: JSON.stringify(body) }
    return (await import('../src/orders.js')).handler(request as LambdaFunctionURLEvent)
  }

  /** Runs the relay once, and returns the batch that the consumer would get. */
  const deliver = async () => {
    await stack.invoke('relay')
    return stack.receive('bus')
  }

  /** The next matching call of the Data API takes effect, but its response is lost. */
  const loseResponse = (call: { operation?: string; match?: string }) => {
    stack.faults.set({ rules: [{ service: 'rds-data', ...call, times: 1, fault: { kind: 'drop-reply' } }] })
    onTestFinished(() => expect(stack.faults.get().rules).toMatchObject([{ hits: 1 }]))
  }

  /** Runs a statement as the user whose secret the variable names. */
  const query = async (sql: string, secretVariable = 'MASTER_SECRET_ARN') =>
    (await connect(secretVariable).execute({ sql, repeatable: false })).rows

  return { migrate, putOrder, deliver, loseResponse, query }
}

async function createUserSecret(username: string) {
  const SecretString = JSON.stringify({ username, password: randomUUID() })
  return (await new SecretsManagerClient().send(new CreateSecretCommand({ Name: username, SecretString }))).ARN
}
