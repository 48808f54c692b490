import { Stack, Stage, Token } from 'aws-cdk-lib'
import type { Construct } from 'constructs'
import { maxInstallationCharacters } from '../../src/config/file/engine.js'
import { throwConfigError } from '../../src/config/problem.js'
import { MAX_INSTALLATION_CHARACTERS } from '../../src/core/model/database-user.js'
import type { OutboxLocation } from '../props/cluster.js'
import { warn } from '../shared/warnings.js'

/** The length of the hash suffix that keeps truncated installation names unique. */
const DIGEST_CHARACTERS = 8

/**
 * Derives an installation's name from its construct's path, in a form that a database accepts without quotes. Different
 * paths give different names, unless they differ only in characters that are replaced. neighbors.ts detects that case.
 *
 * @example
 * deriveInstallationName(outbox) // 'shop_outbox' for Shop/Outbox
 */
export function deriveInstallationName({ node }: Construct): string {
  const name = normalizeName(node.path)
  if (name.length <= MAX_INSTALLATION_CHARACTERS) {
    return name
  }

  // `addr` is a hash of the construct path.
  const digest = node.addr.slice(-DIGEST_CHARACTERS)
  return `${name.slice(0, MAX_INSTALLATION_CHARACTERS - DIGEST_CHARACTERS - 1)}_${digest}`
}

/** @throws ConfigurationError if the names of the installation's database users would be too long for the engine. */
export function checkInstallationName(scope: Construct, installation: string, engine: OutboxLocation['engine']): void {
  const { postgres, mysql } = maxInstallationCharacters
  const problem =
    `is "${installation}" (${installation.length} characters), which is too long for the database usernames derived from it. ` +
    `Use at most ${postgres} characters on PostgreSQL or ${mysql} on MySQL`

  if (installation.length > (engine === 'mysql' ? mysql : postgres)) {
    throwConfigError('installation', problem)
  }
  if (engine === undefined && installation.length > mysql) {
    warn(scope, 'installationTooLongForMysql', `installation ${problem}`)
  }
}

/** Matches common stage names. */
const STAGE_WORD = /^(dev|development|test|qa|uat|sandbox|preview|stage|staging|stg|preprod|prd|prod|production)\d*$/

/**
 * Warns if the stack name appears to vary by stage but the installation name doesn't. These stages are synthesized
 * separately, so neighbors.ts can't detect the conflict.
 *
 * @param installationProp The `installation` prop.
 */
export function warnIfNameSharedByStages(
  scope: Construct,
  installation: string,
  installationProp: string | undefined,
): void {
  let stack = Stack.of(scope)
  while (stack.nestedStackParent !== undefined) {
    stack = stack.nestedStackParent
  }

  const { stackName, artifactId, node } = stack
  if (Token.isUnresolved(stackName)) {
    return
  }

  const isLikelyShared =
    installationProp === undefined
      ? stackName !== artifactId && normalizeName(stackName) !== normalizeName(node.path) && nameAddsToPath(stack)
      : splitWords(stackName).some((word) => STAGE_WORD.test(word) && !normalizeName(installationProp).includes(word))
  if (!isLikelyShared) {
    return
  }

  warn(
    scope,
    'installationSharedByStages',
    `installation is "${installation}" regardless of the stack name ("${stackName}"). Stages with the same installation share ` +
      'metrics and alarms within an account and region, and cannot share a cluster. Use a different installation for each new ' +
      `stage, and set source if consumers expect the same source in all stages. Do not change installation for a deployed stage`,
  )
}

/**
 * Returns whether a stack's name contains more than the words of its path. If it doesn't, the name can't vary by stage
 * unless the path does too.
 */
function nameAddsToPath(stack: Stack): boolean {
  const { stackName, node } = stack
  // The CDK appends a hash to the default name of a stack that's in a stage but isn't its direct child.
  const hasHash = !Stage.isStage(node.scope) && stackName.startsWith(`${Stage.of(stack)?.stageName ?? ''}-`)
  const readableName = hasHash ? stackName.replace(/(?<!-)[\dA-F]{8}$/, '') : stackName

  // The CDK joins IDs without a separator, so ignore the name's own word boundaries.
  return !consistsOfWords(splitWords(readableName).join(''), splitWords(node.path))
}

/** Returns whether some of the words form the text when they're joined in any order, using each at most once. */
function consistsOfWords(text: string, words: readonly string[]): boolean {
  if (text === '') {
    return true
  }
  return [...new Set(words)]
    .filter((word) => text.startsWith(word))
    .some((word) => consistsOfWords(text.slice(word.length), words.toSpliced(words.indexOf(word), 1)))
}

function splitWords(name: string): readonly string[] {
  return normalizeName(name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_')).split('_')
}

function normalizeName(text: string): string {
  return text
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '_')
    .replaceAll(/^_|_$/g, '')
}
