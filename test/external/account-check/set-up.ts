import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import type { TestContext } from 'vitest'
import { CleanUp } from '../../../scripts/support/cleanup.js'
import { REGION } from '../../../src/local/protocol/service-call.js'
import { openEmulatedAccount, type EmulatedAccountOptions } from '../../rigs/account-check/account.js'
import { countResources } from '../../rigs/account-check/ministack-api.js'
import { credentials } from '../../rigs/deploy-check/cdk.js'

/** Opens an empty account for one test. */
export function openEmptyAccount(
  { signal, onTestFinished }: TestContext,
  rotation?: EmulatedAccountOptions['rotation'],
) {
  const cleanUp = new CleanUp()
  onTestFinished(() => cleanUp.run())
  return openEmulatedAccount({ cleanUp, signal, rotation })
}

/** Opens a bootstrapped account in which somebody has a queue with one message. */
export async function setUpAccount(context: TestContext, rotation?: EmulatedAccountOptions['rotation']) {
  const account = await openEmptyAccount(context, rotation)
  const { site } = account
  await account.bootstrap()

  const orders = await site.account.queue('orders')
  const sqs = new SQSClient({ endpoint: site.endpoint, region: REGION, credentials })
  await sqs.send(new SendMessageCommand({ QueueUrl: orders.url, MessageBody: 'an order' }))

  const resourcesBefore = await countResources(site.endpoint)
  return {
    account,
    resourcesBefore,
    countResources: () => countResources(site.endpoint),
    /** Expects the same resources as before the run, and the message in its queue. */
    expectUnchanged: async () => {
      context.expect(await countResources(site.endpoint)).toEqual(resourcesBefore)
      context.expect(await site.account.received(orders, 'an order')).toBe('an order')
    },
  }
}

/** Returns the result of each check in a report's table. */
export const parseOutcomes = (report: string): Record<string, string> =>
  Object.fromEntries(
    [...report.matchAll(/^\| ([\w ]+) \| (Passed|Failed|Not run|Not measured) \|/gm)].map(
      ([, name = '', outcome = '']) => [name, outcome],
    ),
  )
