import { describe, expect, it } from 'vitest'
import { maskIdentifiers } from '../../../src/operations/format/mask-identifiers.js'

describe('maskIdentifiers', () => {
  it.each([
    ['the calling account id 111122223333.', 'the calling account id <account>.'],
    ['cdk-hnb659fds-assets-111122223333-eu-central-1', 'cdk-hnb659fds-assets-<account>-eu-central-1'],
    ['profile 111122223333_Admin', 'profile <account>_Admin'],
    ['111122223333.dkr.ecr.eu-central-1.amazonaws.com', '<account>.dkr.ecr.eu-central-1.amazonaws.com'],
    ['User: arn:aws:sts::111122223333:assumed-role/Admin/alice@example.com is not', 'User: <ARN> is not'],
    ['(arn:aws-us-gov:sqs:us-gov-west-1:111122223333:orders)', '(<ARN>)'],
    ['{"m":"key \\"arn:aws:kms:eu-central-1:111122223333:key/1\\""}', '{"m":"key \\"<ARN>\\""}'],
    ['`https://sqs.eu-central-1.amazonaws.com/111122223333/orders`', '`<URL>`'],
    ['environment aws://111122223333/eu-central-1', 'environment <URL>'],
    ['at postgres://alice:pa;s)s@db.example.com/shop, check', 'at <URL>, check'],
    ["'host:x\nx-amz-security-token:IQoJb3Jp+Z2/lu==\n'", "'host:x\nx-amz-security-token:<token>\n'"],
    ['key AKIAIOSFODNN7EXAMPLE of AROA1234567890EXAMPLE', 'key <ID> of <ID>'],
    ['authentication failed for user "alice.b@corp.example"', 'authentication failed for user "<email>"'],
    ['open /home/alice/ca.pem or /Users/bob', 'open /home/<user>/ca.pem or /Users/<user>'],
    ['open C:\\Users\\alice\\ca.pem', 'open C:\\Users\\<user>\\ca.pem'],
    ['ENOTFOUND orders.cluster-c9akciq32.eu-central-1.rds.amazonaws.com', 'ENOTFOUND <host>'],
    ['ENOTFOUND orders.cluster-c9akciq32.rds.cn-north-1.amazonaws.com.cn', 'ENOTFOUND <host>'],
    ['ETIMEDOUT 10.0.1.17:5432 and fd00::1', 'ETIMEDOUT <host>:5432 and <host>'],
  ])('masks the identifier in: %s', (text, masked) => {
    expect(maskIdentifiers(text)).toBe(masked)
  })

  it.each([
    'event 01890a5d-ac96-774b-bcce-111122223333',
    '9007199254740993, 1798964617000 and 11112222333',
    '0.111122223333 s, 111122223333.5 ms and 2027-01-03T08:23:37.000Z',
    'DROP SCHEMA outbox_verify_111122223333abcd; DROP SCHEMA outbox_verify_abcd111122223333',
    'see docs/operate/remove.md#3-drop-the-schema-and-its-roles',
    'see https://docs.aws.amazon.com/lambda/latest/dg/welcome.html',
    'the URL must start with postgres:// or mysql://',
    'AWS::EC2::VPC, AWS::RDS::DBCluster and Custom::OutboxMigration',
    'lambda.amazonaws.com and rds-data.eu-central-1.amazonaws.com',
    'PostgreSQL 16.8, 8.0.mysql_aurora.3.08.0 and aurora-outbox-relay@0.15.0',
  ])('changes nothing in: %s', (text) => {
    expect(maskIdentifiers(text)).toBe(text)
  })
})
