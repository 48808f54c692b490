import { z } from 'zod'
import { property, securityGroupId, subnetId, vpcId } from '../../destinations/shared/config-property.js'

const host = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9.-]{0,252}$/, 'must be a host name, without a scheme or port')
const databaseSecurityGroup = property(
  securityGroupId,
  'The security group of the database or proxy. The stack adds a rule that allows the functions to connect',
  'none',
)

/** Where the functions run. */
export const networkSchema = z.strictObject({
  vpcId: property(vpcId, 'An existing VPC', 'required'),
  subnetIds: property(
    z.array(subnetId).min(1, 'must contain at least 1 subnet').max(16, 'must contain at most 16 subnets'),
    'Private subnets, with NAT or [VPC endpoints](../guide/vpc.md#subnets-without-nat)',
    'required',
  ),
  securityGroupIds: property(
    z
      .array(securityGroupId)
      .min(1, 'must contain at least 1 security group')
      .max(5, 'must contain at most 5 security groups'),
    "The functions' security groups. The stack does not change their outbound rules",
    'a new security group',
  ),
})

/** The address of an existing database. */
export const endpointSchema = z.strictObject({
  engine: property(z.enum(['postgres', 'mysql']), 'The database engine', 'required'),
  host: property(host, "The writer endpoint. It must match the server's certificate", 'required'),
  port: property(z.number().int().min(1).max(65_535), 'The database port', '5432 or 3306'),
  securityGroupId: databaseSecurityGroup,
})

/** An existing RDS Proxy. */
export const proxySchema = z.strictObject({
  host: property(host, "The proxy's read/write endpoint", 'required'),
  securityGroupId: databaseSecurityGroup,
})
