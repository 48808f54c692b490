import { createHash } from 'node:crypto'
import { type Duration, Lazy, Stack } from 'aws-cdk-lib'
import { type PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import type { IKey } from 'aws-cdk-lib/aws-kms'
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { CfnRotationSchedule, type CfnSecret, type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Construct, type IDependable } from 'constructs'
import { PASSWORDS_REVISION } from '../../src/config/stored-settings.js'
import { userName, type UserRole } from '../../src/core/model/database-user.js'
import { capitalizeName } from '../../src/platform/text.js'
import type { Variable } from '../props/environment.js'
import { buildSecretPermissions } from '../props/permissions.js'
import { acknowledge } from '../shared/nag.js'

const REVISION_CHARACTERS = 8

export interface DatabaseUsersProps {
  readonly installation: string
  readonly roles: readonly UserRole[]
  /** @default - the AWS managed key of Secrets Manager */
  readonly encryptionKey?: IKey | undefined
}

/**
 * Creates a secret with a generated password for each function's database user. The migration creates the users.
 */
export class DatabaseUsers extends Construct {
  readonly #secrets = new Map<UserRole, Secret>()

  constructor(scope: Construct, id: string, { installation, roles, encryptionKey }: DatabaseUsersProps) {
    super(scope, id)
    for (const role of roles) {
      const secret = new Secret(this, capitalizeName(role), {
        description: `Outbox ${installation}: database user of the ${role} function`,
        encryptionKey,
        // Changing a value here makes CloudFormation generate a new password, while the database user still has the old
        // one.
        generateSecretString: {
          secretStringTemplate: JSON.stringify({ username: userName(installation, role) }),
          generateStringKey: 'password',
          passwordLength: 40,
          excludePunctuation: true,
        },
      })
      this.#secrets.set(role, secret)
    }
  }

  getSecret(role: UserRole): ISecret {
    const secret = this.#secrets.get(role)
    if (secret === undefined) {
      throw new Error(`there is no database user for ${role}`)
    }
    return secret
  }

  get secrets(): Readonly<Partial<Record<UserRole, ISecret>>> {
    return Object.fromEntries(this.#secrets)
  }

  /**
   * A hash of the password generation settings. It triggers a migration when an aspect or a rollback changes those
   * settings.
   */
  get revision(): Variable {
    const value = Lazy.string({ produce: () => this.#digestGenerators() })
    return { name: PASSWORDS_REVISION, value, estimate: 'x'.repeat(REVISION_CHARACTERS), isCollection: false }
  }

  #digestGenerators(): string {
    const generators = [...this.#secrets.values()].map(
      ({ node }) => (node.defaultChild as CfnSecret).generateSecretString,
    )
    return createHash('sha256')
      .update(JSON.stringify(Stack.of(this).resolve(generators)))
      .digest('hex')
      .slice(0, REVISION_CHARACTERS)
  }

  /** The ARN of each secret, by role. */
  get secretArns(): Readonly<Partial<Record<UserRole, string>>> {
    return Object.fromEntries([...this.#secrets].map(([role, { secretArn }]) => [role, secretArn]))
  }

  /** The permissions that the migration needs to read and rotate the secrets. */
  get migrationStatements(): readonly PolicyStatement[] {
    const actions = ['GetSecretValue', 'PutSecretValue', 'UpdateSecretVersionStage'].map(
      (name) => `secretsmanager:${name}`,
    )
    return [...this.#secrets.values()].flatMap((secret) =>
      buildSecretPermissions(secret, actions, ['kms:Decrypt', 'kms:GenerateDataKey']),
    )
  }

  /**
   * Lets Secrets Manager rotate each secret with the migrate function. An interval of 0 means on demand only. `after`
   * is the resource that creates the users.
   */
  enableRotation(rotator: LambdaFunction, interval: Duration, after: IDependable): void {
    const { account } = Stack.of(this)
    rotator.addPermission('RotationPermission', {
      principal: new ServicePrincipal('secretsmanager.amazonaws.com'),
      sourceAccount: account,
    })

    if (interval.toDays() === 0) {
      this.acknowledgeNoRotation('Rotated whenever somebody asks for it: the configuration turns the schedule off.')
      return
    }

    for (const [role, secret] of this.#secrets) {
      // Use the L1 construct because the L2 rotation schedule grants GetRandomPassword on "*".
      const schedule = new CfnRotationSchedule(this, `${capitalizeName(role)}Rotation`, {
        secretId: secret.secretArn,
        rotationLambdaArn: rotator.functionArn,
        rotateImmediatelyOnUpdate: false,
        rotationRules: { automaticallyAfterDays: interval.toDays() },
      })
      schedule.node.addDependency(
        after,
        ...rotator.permissionsNode.findAll().filter((child) => child.node.id === 'RotationPermission'),
      )
    }
  }

  /** Suppresses the cdk-nag rule that requires a rotation schedule. */
  acknowledgeNoRotation(reason: string): void {
    for (const secret of this.#secrets.values()) {
      acknowledge(secret, 'AwsSolutions-SMG4', reason)
    }
  }
}
