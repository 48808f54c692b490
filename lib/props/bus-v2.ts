import { Token } from 'aws-cdk-lib'
import type { CfnEventBus } from 'aws-cdk-lib/aws-eventsv2'
import { PolicyStatement } from 'aws-cdk-lib/aws-iam'
import type { IKey } from 'aws-cdk-lib/aws-kms'
import { throwConfigError, show } from '../../src/config/problem.js'
import { isClassicBusArn, isV2BusArn, toRegionOption } from '../../src/destinations/shared/arn.js'
import { buildKeyPermissions } from '../shared/key-permissions.js'
import { findTokenResource } from '../shared/token-resource.js'

const FACTORY = 'OutboxDestination.eventBusV2'
const V2_TYPE = 'AWS::EventsV2::EventBus'
const CLASSIC_TYPE = 'AWS::Events::EventBus'

/** A reference to a Custom Event Bus, such as a `CfnEventBus` from `aws-eventsv2`. */
export interface IEventBusRef {
  /** Identifies the bus. */
  readonly eventBusRef: {
    /** The ARN of the bus. */
    readonly eventBusArn: string
  }
}

/** Returns whether an ARN, or a token for a resource in this app, refers to a Custom Event Bus. */
export function isV2Bus(arn: unknown): boolean {
  return typeof arn === 'string' && (isV2BusArn(arn) || findTokenResource(arn)?.cfnResourceType === V2_TYPE)
}

/**
 * Returns a Custom Event Bus's ARN and, if known, its region.
 *
 * @throws ConfigurationError if `bus` isn't a Custom Event Bus, or if the app encrypts it and `key` is missing.
 */
export function locateV2Bus(
  bus: IEventBusRef | string,
  key: IKey | undefined,
): { arn: string; region: string | undefined } {
  // A JavaScript caller may pass any value.
  const arn: unknown =
    typeof bus === 'string' ? bus : (bus as Partial<IEventBusRef> | undefined)?.eventBusRef?.eventBusArn
  if (typeof arn !== 'string') {
    throwConfigError(FACTORY, `expects a CfnEventBus from aws-eventsv2 or its ARN. Received: ${show(bus)}`)
  }

  const resource = findTokenResource(arn)
  if (isClassicBusArn(arn) || resource?.cfnResourceType === CLASSIC_TYPE) {
    throwConfigError(FACTORY, 'expects a Custom Event Bus, but this is a classic bus. Use OutboxDestination.eventBus')
  }
  if (key === undefined && resource?.cfnResourceType === V2_TYPE && hasKey(resource as CfnEventBus)) {
    throwConfigError(
      `${FACTORY}.key`,
      'is missing. The bus uses a customer managed key. Specify the key so that the relay can publish to the bus',
    )
  }

  return { arn, region: Token.isUnresolved(arn) ? resource?.stack.region : toRegionOption(arn).region }
}

function hasKey({ encryptionConfiguration = {} }: CfnEventBus): boolean {
  return 'kmsKeyIdentifier' in encryptionConfiguration && encryptionConfiguration.kmsKeyIdentifier !== undefined
}

/** Returns the relay's permissions. EventBridge handles encryption but requires publishers to have `kms:Decrypt`. */
export function buildV2BusPermissions(arn: string, region: string, key: IKey | undefined): readonly PolicyStatement[] {
  const keyStatements = buildKeyPermissions(key, ['kms:Decrypt'], `events.${region}.amazonaws.com`)
  for (const statement of keyStatements) {
    statement.addCondition('StringEquals', { 'kms:EncryptionContext:aws:events:event-busv2:arn': arn })
  }
  return [
    new PolicyStatement({ actions: ['events:PutEvents', 'events:DescribeEventBus'], resources: [arn] }),
    ...keyStatements,
  ]
}
