import { readFileSync } from 'node:fs'
import { Template } from 'aws-cdk-lib/assertions'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { OutboxRelayStack } from '../../lib/stack/outbox-relay-stack.js'
import { variables } from '../../scripts/terraform/variables.js'
import { parseStackConfig } from '../../src/config/file/parse.js'
import { destinationTypes } from '../../src/destinations/kinds.js'
import { removeAssemblies, temporaryApp } from '../infra/synthesis.js'
import { configurations, buildModuleCall, valueAt } from './support/configurations.js'
import type { Deployment } from './support/deployment.js'
import { readPlannedDeployment } from './support/from-plan.js'
import { readTemplateDeployment } from './support/from-template.js'
import {
  type OfflineWorkspace,
  openOfflineWorkspace,
  plan,
  type PlannedResource,
  pretendCreated,
} from './support/offline-plan.js'
import { readCodeBlocks } from '../support/manual/code-blocks.js'

let workspace: OfflineWorkspace
/** The plan for an empty account. */
let initialPlan: readonly PlannedResource[]
/** The plan once the ARNs of all the module's resources are known. */
let resolvedPlan: readonly PlannedResource[]

const filterByModule = (resources: readonly PlannedResource[], name: string): PlannedResource[] =>
  resources.filter(({ module }) => module === `module.${name}`)

beforeAll(async () => {
  workspace = await openOfflineWorkspace()
  const calls = Object.fromEntries(
    Object.entries(configurations).map(([name, config]) => [name, buildModuleCall(config)]),
  )
  await workspace.write('main.tf.json', {
    module: { ...calls, three_parts: { ...calls.stored_settings, settings_secrets: 3 } },
  })
  await workspace.write('guide.tf', readCodeBlocks('docs/guide/terraform.md', 'hcl')[0]!)
  await workspace.write('same-apply.tf', readFileSync('test/terraform/same-apply.tf', 'utf8'))

  initialPlan = await plan(workspace)

  await workspace.write('guide.tf', '')
  await workspace.write('same-apply.tf', '')
  await pretendCreated(
    workspace,
    initialPlan.filter(({ module }) => !['module.outbox', 'module.same_apply'].includes(module)),
  )
  resolvedPlan = await plan(workspace)
}, 600_000)

afterAll(async () => {
  removeAssemblies()
  await workspace.close()
})

describe.each(Object.entries(configurations))(
  'the Terraform module and CDK stack for the %s configuration',
  (key, config) => {
    let module: Deployment
    let stack: Deployment
    beforeAll(() => {
      const name = `outbox-${config.installation}`
      module = readPlannedDeployment(filterByModule(resolvedPlan, key), name)
      stack = readTemplateDeployment(
        Template.fromStack(new OutboxRelayStack(temporaryApp(), name, { config: parseStackConfig(config) })),
        name,
      )
    })

    it.each([
      ['functions', 'functions'],
      ['environment variables', 'environments'],
      ['permissions', 'permissions'],
      ['schedules', 'schedules'],
      ['alarms', 'alarms'],
      ['secret rotation', 'rotation'],
      ['notifications', 'notifications'],
      ['open security group ports', 'openings'],
    ] as const)('have the same %s', (_, part) => {
      expect(module[part]).toEqual(stack[part])
    })
  },
)

it('the test configurations cover every generated Terraform variable and every destination type', () => {
  const configs = Object.values(configurations)
  expect(
    variables.filter(({ key }) => configs.every((config) => valueAt(config, key) === undefined)).map(({ key }) => key),
  ).toEqual([])

  const types = configs.flatMap(({ destinations }) => Object.values(destinations).map(({ type }) => type))
  expect(new Set(types)).toEqual(new Set(destinationTypes))
})

it('the Terraform module gives the functions the same settings whether settings_secrets is 1 or 3', () => {
  const getEnvironments = (key: string) =>
    readPlannedDeployment(filterByModule(resolvedPlan, key), 'outbox-orders').environments
  expect(
    filterByModule(resolvedPlan, 'three_parts').filter(({ type }) => type === 'aws_secretsmanager_secret_version'),
  ).toHaveLength(6)
  expect(getEnvironments('three_parts')).toEqual(getEnvironments('stored_settings'))
})

it('the example in docs/guide/terraform.md produces a plan with five Lambda functions', () => {
  expect(filterByModule(initialPlan, 'outbox').filter(({ type }) => type === 'aws_lambda_function')).toHaveLength(5)
})

it('terraform plan succeeds if the database, network, keys and destinations are created in the same apply', () => {
  const getInstanceKeys = (name: string) =>
    filterByModule(initialPlan, 'same_apply').flatMap((resource) => (resource.name === name ? [resource.index] : []))

  expect(getInstanceKeys('backlog_age')).toEqual(['bus', 'feed', 'hook', 'kafka', 'queue', 'topic'])
  expect(getInstanceKeys('server')).toEqual(['database-1'])
  expect(getInstanceKeys('replication_slot_lag')).toEqual([0])
  expect(getInstanceKeys('alarms')).toEqual([])
})

it('the Terraform module applies the configured tags to every taggable resource', () => {
  const taggable = filterByModule(initialPlan, 'tuned').filter(({ values }) => 'tags' in values)
  expect(taggable.length).toBeGreaterThan(30)
  expect(taggable.filter(({ values }) => (values.tags as { team?: string } | null)?.team !== 'shop')).toEqual([])
})
