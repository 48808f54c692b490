import { Annotations, Resource, Stack, Tags } from 'aws-cdk-lib'
import type { EventBus } from 'aws-cdk-lib/aws-events'
import { AccountPrincipal, type IRole, PolicyStatement } from 'aws-cdk-lib/aws-iam'
import type { Construct } from 'constructs'
import { type OutboxDestination, senderKeyActions } from '../props/destination.js'
import { isCustomized } from '../props/permissions.js'
import { findFinalKey } from '../shared/final-keys.js'
import { afterAspects } from '../shared/final-state.js'
import { isAwsManaged } from '../shared/key-permissions.js'
import { atSynthesis, extendPolicy, isCrossAccount } from '../shared/resource-policy.js'
import { warn } from '../shared/warnings.js'

/** Identifies the relay in policies that can't reference its ARN. The tag's value is the installation name. */
export const RELAY_TAG = 'aurora-outbox-relay:relay'

/**
 * Grants the relay access in the resource policy and key policy of a destination that the app creates in another
 * account.
 *
 * The policies match the relay's role by account and tag. They can't use the role's ARN because the destination is
 * deployed first, and AWS rejects principals that don't exist yet.
 */
export function grantCrossAccountAccess(
  scope: Construct,
  name: string,
  { resource, key, arn, statements }: OutboxDestination,
  relay: { readonly role: IRole; readonly installation: string },
): void {
  const { account } = Stack.of(scope)
  if (resource === undefined || !isCrossAccount(resource.env.account, account)) {
    return
  }

  const actions = statements[0]?.actions ?? []
  const location = `destinations.${name} is in account ${resource.env.account}`
  const advice = `${location}. Its resource policy must grant the relay's role ${actions.join(' and ')}`
  const keyAdvice = `${location}. It needs a customer managed key with a policy that grants the relay's role ${senderKeyActions.join(' and ')}`

  if (!Resource.isOwnedResource(resource)) {
    Annotations.of(scope).addInfo(advice)
    if (key !== undefined) {
      Annotations.of(scope).addInfo(keyAdvice)
    }
    return
  }

  if (isCustomized(relay.role)) {
    warn(
      scope,
      'precreatedRoleTag',
      `${location}, so the relay's role must have the tag ${RELAY_TAG} = ${relay.installation}`,
    )
  }
  Tags.of(relay.role).add(RELAY_TAG, relay.installation)

  const relayPrincipalProps = {
    principals: [new AccountPrincipal(account)],
    conditions: { StringEquals: { [`aws:PrincipalTag/${RELAY_TAG}`]: relay.installation } },
  }
  const statement = new PolicyStatement({ ...relayPrincipalProps, actions, resources: [arn] })
  if ('eventBusArn' in resource) {
    // Each bus policy statement is a separate resource named after its SID. Avoid a duplicate if two destinations share
    // a bus.
    const sid = `OutboxRelay${scope.node.addr}`
    if (!resource.node.children.some(({ node }) => node.id.endsWith(sid))) {
      ;(resource as EventBus).addToResourcePolicy(statement.copy({ sid }))
    }
  } else {
    atSynthesis(resource, () => {
      if (!extendPolicy(resource, statement)) {
        warn(scope, 'crossAccountPolicy', advice)
      }
    })
  }

  afterAspects(scope, () => {
    if (findFinalKey(resource, key) !== undefined) {
      Annotations.of(scope).addInfo(keyAdvice)
    }
  })
  if (key === undefined) {
    return
  }

  const keyStatement = new PolicyStatement({ ...relayPrincipalProps, actions: [...senderKeyActions], resources: ['*'] })
  if (isAwsManaged(key) || !key.addToResourcePolicy(keyStatement).statementAdded) {
    warn(scope, 'crossAccountKey', keyAdvice)
  }
}
