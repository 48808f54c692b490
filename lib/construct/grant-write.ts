import { ArnFormat, Stack, Stage } from 'aws-cdk-lib'
import { Grant, type IGrantable } from 'aws-cdk-lib/aws-iam'
import type { CfnFunction, Function as LambdaFunction, IFunction } from 'aws-cdk-lib/aws-lambda'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import { Construct, type IConstruct } from 'constructs'
import { cleanupSettings } from '../../src/config/settings.js'
import { buildDatabasePermissions, transactionCalls } from '../props/permissions.js'
import { checkStages, mustDeployBefore, findReferencedResources, getEnclosingStacks } from '../shared/other-stacks.js'
import { atSynthesis, isCrossAccount } from '../shared/resource-policy.js'
import { warn } from '../shared/warnings.js'
import { RELAY_TAG } from './cross-account.js'

/** The outbox that a service writes to. */
export interface WrittenOutbox {
  readonly construct: IConstruct
  readonly installation: string
  readonly clusterArn: string | undefined
  readonly relay: IFunction
  /** If true, events can wait up to a day unless the service invokes the relay. */
  readonly needsRing: boolean
  /** Returns the app's resources that the outbox currently references. */
  readonly resources: () => readonly IConstruct[]
}

const actions = ['lambda:InvokeFunction']

/** The relay that each function invokes after a commit. */
const relaysByGrantee = new WeakMap<IGrantable, IFunction>()

/** The outboxes on which `grantWrite` was called. */
const outboxesWithWriters = new WeakSet<IConstruct>()

/**
 * Warns during synthesis if `grantWrite` was never called. `grantWrite` itself warns if a writer can't invoke the
 * relay.
 */
export function warnIfNoWriterGranted(outbox: IConstruct): void {
  atSynthesis(outbox, () => {
    if (outboxesWithWriters.has(outbox)) {
      return
    }
    warn(
      outbox,
      'nothingRings',
      'profile is "on-demand", but no service in this app invokes the relay, so events may wait for its next scheduled run, by ' +
        'default until midnight UTC. Call grantWrite for each function that writes events. Services outside this app must invoke ' +
        'the relay after each commit. See docs/guide/profiles.md',
    )
  })
}

/**
 * Grants a service in any stack permission to use the database and invoke the relay.
 *
 * @throws ConfigurationError if the cluster or secret is in a different stage from the service.
 */
export function grantWrite(outbox: WrittenOutbox, grantee: IGrantable, userSecret: ISecret): Grant {
  const { construct, clusterArn } = outbox
  outboxesWithWriters.add(construct)

  const principal = Construct.isConstruct(grantee.grantPrincipal) ? grantee.grantPrincipal : construct
  const databaseGrant = buildDatabasePermissions(clusterArn, userSecret, [
    ...transactionCalls,
    'rds-data:BatchExecuteStatement',
  ])
    .map(({ actions, resources: resourceArns, conditions }) =>
      Grant.addToPrincipal({
        grantee,
        actions,
        resourceArns,
        conditions: conditions as Record<string, Record<string, unknown>>,
      }),
    )
    .reduce((combined, grant) => combined.combine(grant))

  // This is the outermost stack that holds the service, but not the outbox.
  const serviceStack = getEnclosingStacks(principal).findLast((stack) => !getEnclosingStacks(construct).includes(stack))
  if (serviceStack === undefined) {
    return grantInvokeByArn(outbox, grantee).combine(databaseGrant)
  }

  if (isCrossAccount(serviceStack.account, Stack.of(construct).account)) {
    warn(
      construct,
      'writerInOtherAccount',
      `${principal.node.path} is in account ${serviceStack.account}, so it cannot call the Data API or invoke the relay. ` +
        `Pass grantWrite a role in account ${Stack.of(construct).account} and have the service assume it`,
    )
    return grantInvokeByArn({ ...outbox, needsRing: false }, grantee).combine(databaseGrant)
  }

  if (Stage.of(serviceStack) !== Stage.of(construct)) {
    checkStages('grantee', principal, findReferencedResources([clusterArn, userSecret.secretArn]))
    return grantInvokeByTag(outbox, grantee).combine(databaseGrant)
  }

  // Defer until synthesis because the app may still add a destination from the service's stack.
  atSynthesis(construct, () => {
    const grantInvoke = mustDeployBefore(serviceStack, construct, outbox.resources())
      ? grantInvokeByTag
      : grantInvokeByArn
    grantInvoke(outbox, grantee)
  })
  return databaseGrant
}

function grantInvokeByArn(outbox: WrittenOutbox, grantee: IGrantable): Grant {
  enableRingAfterCommit(outbox, grantee)
  exportRelayName(outbox, grantee)
  return Grant.addToPrincipal({ grantee, actions, resourceArns: [outbox.relay.functionArn] })
}

/**
 * Exports the relay's name for a service in another stack. Only `on-demand` imports the name, but always export it so
 * that changing the profile doesn't remove an export that's in use.
 */
function exportRelayName({ relay }: WrittenOutbox, grantee: IGrantable): void {
  if (!('addEnvironment' in grantee) || !Construct.isConstruct(grantee)) {
    return
  }

  const [relayStack, serviceStack] = [relay, grantee].map((construct) => getEnclosingStacks(construct).at(-1))
  if (relayStack !== serviceStack && relayStack?.environment === serviceStack?.environment) {
    relayStack?.exportValue(relay.functionName)
  }
}

function enableRingAfterCommit(outbox: WrittenOutbox, grantee: IGrantable): void {
  const { relay, needsRing } = outbox
  if (!needsRing) {
    return
  }

  if (!('addEnvironment' in grantee)) {
    warnIfCannotRing(outbox, grantee, 'is not a function defined in this app')
  } else if ((relaysByGrantee.get(grantee) ?? relay) !== relay) {
    warnIfCannotRing(outbox, grantee, "already invokes another outbox's relay")
  } else {
    relaysByGrantee.set(grantee, relay)
    const service = grantee as LambdaFunction
    service.addEnvironment(cleanupSettings.relayFunction.env, relay.functionName)
    service.addEnvironment('OUTBOX_RING_AFTER_COMMIT', 'on')
  }
}

function warnIfCannotRing({ construct, needsRing }: WrittenOutbox, grantee: IGrantable, reason: string): void {
  if (!needsRing) {
    return
  }
  warn(
    construct,
    'writerMustRing',
    `${Construct.isConstruct(grantee) ? grantee.node.path : 'The grantee'} ${reason}, so grantWrite cannot make it invoke this relay ` +
      'after a commit. With the "on-demand" profile, its events wait for the next scheduled run unless your code invokes the relay. ' +
      'See docs/guide/profiles.md',
  )
}

/** Grants access by tag for a service that can't reference the relay's stack. */
function grantInvokeByTag(outbox: WrittenOutbox, grantee: IGrantable): Grant {
  const { relay, installation } = outbox
  warnIfCannotRing(outbox, grantee, "is in a stack that cannot refer to the relay's name")

  // Set the tag directly. Tags.of uses an aspect, and it's too late to add an aspect during synthesis.
  const resource = relay.node.defaultChild as CfnFunction
  resource.tags.setTag(RELAY_TAG, installation)

  const anyFunction = {
    service: 'lambda',
    resource: 'function',
    resourceName: '*',
    arnFormat: ArnFormat.COLON_RESOURCE_NAME,
  }
  return Grant.addToPrincipal({
    grantee,
    actions,
    resourceArns: [Stack.of(relay).formatArn(anyFunction)],
    conditions: { StringEquals: { [`aws:ResourceTag/${RELAY_TAG}`]: installation } },
  })
}
