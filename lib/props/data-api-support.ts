import { Token } from 'aws-cdk-lib'
import { CfnDBInstance, type IDatabaseCluster } from 'aws-cdk-lib/aws-rds'
import type { Construct } from 'constructs'
import { throwConfigError } from '../../src/config/problem.js'
import { warn } from '../shared/warnings.js'

/** The fix to suggest when a database doesn't support the Data API. */
export const directAdvice = 'set connection to "direct" (docs/guide/vpc.md)'

/**
 * The minimum version for the Data API, per major version. Older major versions don't support it, and newer ones always
 * do.
 */
const minVersions: Readonly<Record<string, readonly [string, ...string[]]>> = {
  'aurora-postgresql': ['13.11', '14.8', '15.3', '16.1', '17.4'],
  'aurora-mysql': ['8.0.mysql_aurora.3.07.0'],
}

/** The outbox can't be installed on older versions, even with a direct connection. 3.05 is based on MySQL 8.0.32. */
const minOutboxVersions: Readonly<Record<string, string>> = {
  'aurora-postgresql': '13',
  'aurora-mysql': '8.0.mysql_aurora.3.05.0',
}

/**
 * Validates a cluster's engine version and instance classes, if they're known.
 *
 * @throws ConfigurationError if the app creates a cluster that doesn't support the Data API.
 */
export function checkDataApiSupport(scope: Construct, cluster: IDatabaseCluster, alternative: string): void {
  // The CDK creates the writer before the readers. An imported cluster has neither.
  const [writer, ...readers] = cluster.node.findAll().filter((child) => CfnDBInstance.isCfnDBInstance(child))

  const problem = findVersionProblem(cluster, alternative)
  if (problem !== undefined) {
    if (writer !== undefined) {
      throwConfigError('cluster', problem)
    }
    // Only warn for an imported cluster because its declared version may be out of date.
    warn(scope, 'versionWithoutDataApi', `cluster ${problem}`)
  }

  const fix = `Use ClusterInstance.serverlessV2 or an instance type such as r6g.large, or ${alternative}`
  if (writer !== undefined && isBurstable(writer)) {
    throwConfigError(
      'cluster',
      `is ${cluster.node.path}, which has a writer of class ${writer.dbInstanceClass}. T instance classes do not support the Data API. ${fix}`,
    )
  }
  for (const reader of readers.filter(isBurstable)) {
    warn(
      scope,
      'readerWithoutDataApi',
      `${reader.node.path} is a ${reader.dbInstanceClass}, which does not support the Data API. Delivery stops if a failover promotes it. ${fix}`,
    )
  }
}

function isBurstable({ dbInstanceClass = '' }: CfnDBInstance): boolean {
  return /^db\.t\d/.test(dbInstanceClass)
}

function findVersionProblem({ engine, node }: IDatabaseCluster, alternative: string): string | undefined {
  const version = engine?.engineVersion?.fullVersion
  const engineType = engine?.engineType ?? ''
  const supportedVersions = minVersions[engineType]
  // Skip unknown versions. If only a major version is specified, RDS selects a current minor version.
  if (
    version === undefined ||
    supportedVersions === undefined ||
    Token.isUnresolved(version) ||
    /^(\d+|8\.0)$/.test(version)
  ) {
    return undefined
  }

  const minVersion =
    supportedVersions.find((candidate) => Number.parseInt(candidate) === Number.parseInt(version)) ??
    supportedVersions[0]
  const isOlderThan = (other: string): boolean => version.localeCompare(other, 'en', { numeric: true }) < 0
  if (!isOlderThan(minVersion)) {
    return undefined
  }

  if (isOlderThan(minOutboxVersions[engineType] ?? minVersion)) {
    return `is ${node.path}, whose engine version ${version} is not supported by Outbox Relay. Use ${minVersion} or later`
  }
  return `is ${node.path}, whose engine version ${version} does not support the Data API. Use ${minVersion} or later, or ${alternative}`
}
