// Reports KMS keys that an aspect or escape hatch adds to a queue, topic or bus, when it's too late to grant access.
// These are info messages because the app may grant access in a way we can't detect, and no events are lost.
import { Annotations } from 'aws-cdk-lib'
import type { IRole } from 'aws-cdk-lib/aws-iam'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import type { Construct } from 'constructs'
import type { OutboxDestination } from '../props/destination.js'
import { type FinalKey, findFinalKey, canUseKey } from '../shared/final-keys.js'
import { afterAspects } from '../shared/final-state.js'
import { findTokenResource } from '../shared/token-resource.js'

/** One of the outbox's functions. */
interface Sender {
  readonly handler: string
  readonly role: IRole
}

const LATE_KEY_PROBLEM = 'uses a KMS key set by an aspect or an escape hatch'

export function checkDestinationKey(
  scope: Construct,
  name: string,
  destination: OutboxDestination,
  relay: Sender,
): void {
  const isV2Bus = destination.settings.type === 'eventbridgev2'
  afterAspects(scope, () => {
    const key = findFinalKey(isV2Bus ? findTokenResource(destination.arn) : destination.resource, destination.key)
    if (key === undefined || canUseKey(relay.role, key)) {
      return
    }

    const fix = isV2Bus ? 'Pass the key to OutboxDestination.eventBusV2(bus, { key })' : suggestKeyGrant(key, [relay])
    Annotations.of(scope).addInfo(
      `destinations.${name} ${LATE_KEY_PROBLEM}. Its events cannot be delivered unless the relay has access to that key. ${fix}`,
    )
  })
}

export function checkFailedInvocationsKey(queue: IQueue, senders: readonly Sender[]): void {
  afterAspects(queue, () => {
    const key = findFinalKey(queue, queue.encryptionMasterKey)
    if (key === undefined) {
      return
    }

    const sendersWithoutAccess = senders.filter(({ role }) => !canUseKey(role, key))
    if (sendersWithoutAccess.length === 0) {
      return
    }

    Annotations.of(queue).addInfo(
      `This queue ${LATE_KEY_PROBLEM}. A function's failed invocations are not recorded unless it has access to that key. ${suggestKeyGrant(key, sendersWithoutAccess)}`,
    )
  })
}

function suggestKeyGrant({ resource }: FinalKey, functions: readonly Sender[]): string {
  // The suggested code needs a non-null assertion because `migrateFunction` can be undefined.
  const calls = functions.map(
    ({ handler }) => `key.grantEncryptDecrypt(outbox.${handler}Function${handler === 'migrate' ? '!' : ''})`,
  )
  // Suggest importing the key by ARN because a grant on an imported alias has no effect.
  return `${resource === undefined ? 'Import the key with Key.fromKeyArn, and call' : 'Call'} ${calls.join('; ')}`
}
