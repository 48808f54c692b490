import { createHash } from 'node:crypto'
import { Lazy, SecretValue, Token, Tokenization } from 'aws-cdk-lib'
import type { IKey } from 'aws-cdk-lib/aws-kms'
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Construct } from 'constructs'
import { splitSettings, storedSettingsVariables } from '../../src/config/stored-settings.js'
import { MAX_TOKEN_BYTES, type Variable } from '../props/environment.js'
import { buildSecretPermissions } from '../props/permissions.js'
import { acknowledge } from '../shared/nag.js'

/** Lambda limits the environment to 4,096 bytes of JSON. Reserve 64 bytes for NODE_OPTIONS. */
const MAX_ENVIRONMENT_BYTES = 4096 - 64

/**
 * Passes settings to a function as environment variables. If they do not fit, the lists and maps among them go into
 * secrets, where CloudFormation resolves their references and restores them in a rollback just as it does for an
 * environment.
 */
export class FunctionSettings extends Construct {
  readonly #secrets: Secret[] = []
  #parts: readonly string[] = []
  #environment: Readonly<Record<string, string>> = {}
  #storedReferences: Readonly<Record<string, string>> = {}

  constructor(
    scope: Construct,
    id: string,
    private readonly target: LambdaFunction,
    private readonly encryptionKey: IKey | undefined,
  ) {
    super(scope, id)
  }

  /**
   * Values that change whenever a setting changes, used to trigger the migration. Stored settings without CDK tokens
   * are represented by the revision variable.
   */
  get fingerprint(): Readonly<Record<string, string>> {
    return { ...this.#environment, ...this.#storedReferences }
  }

  /** Whether the function reads some of its settings from Secrets Manager. */
  get areStored(): boolean {
    return this.#secrets.length > 0
  }

  /** Replaces the settings. Subsequent calls can add destinations but must not remove any. */
  set(variables: readonly Variable[]): void {
    const estimate = JSON.stringify(Object.fromEntries(variables.map((variable) => [variable.name, variable.estimate])))
    const storedVariables =
      Buffer.byteLength(estimate) <= MAX_ENVIRONMENT_BYTES ? [] : variables.filter((variable) => variable.isCollection)

    const previousEnvironment = this.#environment
    this.#environment = {
      ...toValuesByName(variables.filter((variable) => !storedVariables.includes(variable))),
      ...(storedVariables.length > 0 && this.#store(storedVariables)),
    }
    this.#storedReferences = toValuesByName(storedVariables.filter(({ value }) => Token.isUnresolved(value)))

    // The CDK can't remove an environment variable, but it omits variables that resolve to undefined.
    for (const name of Object.keys({ ...previousEnvironment, ...this.#environment })) {
      this.target.addEnvironment(name, this.#environment[name] ?? Lazy.string({ produce: () => undefined }))
    }
  }

  /** Stores variables in secrets and returns the environment variables that point to those secrets. */
  #store(variables: readonly Variable[]): Readonly<Record<string, string>> {
    // Hash the estimates because token strings aren't stable across synthesis runs.
    const revision = createHash('sha256')
      .update(variables.map(({ estimate }) => estimate).join('\n'))
      .digest('hex')
      .slice(0, 16)

    this.#parts = splitSettings({ revision, variables: toValuesByName(variables) }, estimateDeployedBytes)
    const secrets = this.#parts.map((_, index) => (this.#secrets[index] ??= this.#createSecret(index)))
    return {
      [storedSettingsVariables.parts]: secrets.map(({ secretArn }) => secretArn).join(' '),
      [storedSettingsVariables.revision]: revision,
    }
  }

  #createSecret(index: number): Secret {
    const secret = new Secret(this, `Part${index + 1}`, {
      description: `Settings that do not fit into the environment of ${this.target.node.path}. Do not edit or rotate`,
      encryptionKey: this.encryptionKey,
      secretStringValue: SecretValue.unsafePlainText(Lazy.string({ produce: () => this.#parts[index] })),
    })
    acknowledge(secret, 'AwsSolutions-SMG4', 'It holds destinations and routes, and no credentials.')

    for (const statement of buildSecretPermissions(secret, ['secretsmanager:GetSecretValue'], ['kms:Decrypt'])) {
      this.target.addToRolePolicy(statement)
    }
    return secret
  }
}

function toValuesByName(variables: readonly Variable[]): Readonly<Record<string, string>> {
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]))
}

/**
 * Estimates the deployed size of a comma-delimited piece of the settings. A piece contains at most one ARN or URL, even
 * if it has multiple CDK tokens.
 */
function estimateDeployedBytes(piece: string): number {
  if (!Token.isUnresolved(piece)) {
    return Buffer.byteLength(piece)
  }

  const literal = Tokenization.reverseString(piece)
    .mapTokens({ mapToken: () => '' })
    .join({ join: (left: string, right: string) => left + right }) as string
  return Buffer.byteLength(literal) + MAX_TOKEN_BYTES
}
