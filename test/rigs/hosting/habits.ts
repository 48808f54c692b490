// What companies do in their apps. Each combination has one habit.
import {
  CfnCondition,
  CfnParameter,
  type CfnResource,
  DefaultStackSynthesizer,
  Fn,
  PermissionsBoundary,
  RemovalPolicies,
  Stack,
  Tags,
} from 'aws-cdk-lib'
import { SecurityGroup } from 'aws-cdk-lib/aws-ec2'
import { DatabaseCluster, DatabaseProxy, type IDatabaseCluster, ProxyTarget } from 'aws-cdk-lib/aws-rds'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import type { Construct } from 'constructs'
import { type Deployment, engine, type Habit, type Host } from './host.js'
import { isOurs } from './synthesis.js'

/** Every stage imports the same export name. */
const exportedHost = Fn.importValue('DatabaseHost')

function importCluster(scope: Construct, host: string): IDatabaseCluster {
  const secretArn = Stack.of(scope).formatArn({ service: 'secretsmanager', resource: 'secret:shop-a1B2c3' })
  return DatabaseCluster.fromDatabaseClusterAttributes(scope, 'Db', {
    clusterIdentifier: 'shop',
    engine,
    dataApiEnabled: true,
    port: 5432,
    clusterEndpointAddress: host,
    securityGroups: [SecurityGroup.fromSecurityGroupId(scope, 'DbGroup', 'sg-12345678')],
    secret: Secret.fromSecretCompleteArn(scope, 'Master', secretArn),
  })
}

function addProxy({ scopes, vpc }: Host, { cluster, user }: Deployment): DatabaseProxy {
  // The cluster's stack gets an ingress rule for the proxy's group, so the group can't be in a later stack.
  const securityGroups =
    scopes.data === scopes.service ? undefined : [new SecurityGroup(scopes.data, 'ProxyGroup', { vpc })]
  const proxyTarget = ProxyTarget.fromCluster(cluster)
  // Import the secret because the CDK would add the proxy's role to the policy of a key in an earlier stack.
  const secret = Secret.fromSecretCompleteArn(scopes.service, 'ProxySecret', user.secret.secretArn)
  return new DatabaseProxy(scopes.service, 'Proxy', { vpc, proxyTarget, secrets: [secret], securityGroups })
}

function addOwnQueueAlarm({ scopes }: Host, { outbox }: Deployment): void {
  const [destination = ''] = outbox.backlogAlarms.keys()
  outbox.addDeadLetterAlarm(destination, new Queue(scopes.service, 'OwnDeadLetters'))
}

export const habits = {
  none: {},

  noFlags: { context: () => ({}) },

  strongReferences: { context: (flags) => ({ ...flags, '@aws-cdk/core:defaultCrossStackReferences': 'strong' }) },

  secondPackage: { library: 'secondPackage' },

  secondCdk: { library: 'secondCdk' },

  importedCluster: { importCluster: (scope) => importCluster(scope, 'db.internal.example.com') },

  exportedCluster: { importCluster: (scope) => importCluster(scope, exportedHost) },

  clusterSubclass: { isInCluster: true },

  conditionalReader: {
    finish(_, { cluster }) {
      const stack = Stack.of(cluster)
      const expression = Fn.conditionEquals(new CfnParameter(stack, 'Stage').valueAsString, 'prod')
      const reader = cluster.node.findChild('Reader').node.defaultChild as CfnResource
      reader.cfnOptions.condition = new CfnCondition(stack, 'IsProd', { expression })
    },
  },

  proxy: { finish: (host, deployment) => void addProxy(host, deployment) },

  proxyAfterUser: { finish: (host, deployment) => addProxy(host, deployment).node.addDependency(deployment.user) },

  parameters: { hasParameters: true },

  boundary: {
    stackProps: () => ({ permissionsBoundary: PermissionsBoundary.fromName('company') }),
    validate: ({ resources }) =>
      resources
        .filter(({ path, type }) => isOurs(path) && type === 'AWS::IAM::Role')
        .filter(({ properties }) => properties['PermissionsBoundary'] === undefined)
        .map(({ name }) => `no boundary: ${name}`),
  },

  tags: {
    finish({ scopes: { data, outbox, service } }) {
      for (const scope of new Set([data, outbox, service])) {
        Tags.of(scope).add('team', 'shop')
        RemovalPolicies.of(scope).destroy({ applyToResourceTypes: ['AWS::SQS::Queue'] })
      }
    },
  },

  synthesizer: {
    stackProps: () => ({
      synthesizer: new DefaultStackSynthesizer({
        qualifier: 'company',
        bucketPrefix: 'shop/',
        generateBootstrapVersionRule: false,
      }),
    }),
  },

  precreatedRoles: {
    hasPrecreatedRoles: true,
    validate: ({ resources }) =>
      resources
        .filter(({ path, type }) => isOurs(path) && type.startsWith('AWS::IAM::'))
        .map(({ name }) => `not precreated: ${name}`),
  },

  queueAlarm: { finish: addOwnQueueAlarm },

  otherAccount: { queueAccount: '333344445555' },

  otherRegion: { secretRegion: 'eu-west-1', stackProps: () => ({ crossRegionReferences: true }) },
} satisfies Record<string, Habit>
