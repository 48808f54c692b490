// Changing a security group's description replaces the group, which breaks the rules that users have added for it.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { exampleTemplate, getResourcesByType } from './synthesis.js'

const FUNCTIONS = 'The functions of an outbox'
const CLUSTER = 'The cluster of an outbox: reached through the RDS Data API alone'

const network = { vpcId: 'vpc-0123456789abcdef0', subnetIds: ['subnet-0123456789abcdef0', 'subnet-0123456789abcdef1'] }

it.each([
  [FUNCTIONS, { network }],
  [CLUSTER, { cluster: { create: { engineVersion: '17.9' }, database: 'orders' } }],
])('the CDK security group description "%s" is unchanged from earlier releases', (description, config) => {
  const groups = Object.values(getResourcesByType(exampleTemplate(config), 'AWS::EC2::SecurityGroup'))
  expect(groups.map(({ Properties }) => Properties.GroupDescription)).toEqual([description])
})

it('the Terraform security group description is unchanged from earlier releases', () => {
  const source = readFileSync('deploy/terraform/network.tf', 'utf8')
  const groups = [...source.matchAll(/^resource "aws_security_group" [^]*?description += "(.*)"/gm)]
  expect(groups.map(([, description]) => description)).toEqual([FUNCTIONS])
})
