import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { type App, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { OutboxDestination, type OutboxRelayProps } from '../../lib/index.js'
import { OutboxRelayStack } from '../../lib/stack/outbox-relay-stack.js'
import { parseStackConfig } from '../../src/config/file/parse.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { createApp } from '../support/deployment/cdk-app.js'

/** A resource in a CloudFormation template. */
export interface Resource {
  readonly Type: string
  readonly Properties: Readonly<Record<string, unknown>>
  readonly DependsOn?: readonly string[]
}

/** Returns a fresh copy of examples/config/existing-cluster.json that tests can modify. */
export const exampleConfig = (): Record<string, unknown> =>
  JSON.parse(readFileSync('examples/config/existing-cluster.json', 'utf8')) as Record<string, unknown>

const assemblies: string[] = []

const { context } = JSON.parse(readFileSync('cdk.json', 'utf8')) as { readonly context: Record<string, unknown> }

/** Creates an app with the flags from cdk.json. remove-assemblies.ts deletes its output after the file's tests. */
export function temporaryApp(): App {
  const outdir = mkdtempSync(path.join(tmpdir(), 'outbox-synth-'))
  assemblies.push(outdir)
  return createApp(outdir, context)
}

export function removeAssemblies(): void {
  for (const outdir of assemblies.splice(0)) {
    rmSync(outdir, { recursive: true, force: true })
  }
}

/** Creates a stack from the example configuration. `changes` overrides top-level properties. */
export function exampleStack(changes: Readonly<Record<string, unknown>> = {}, app = temporaryApp()): OutboxRelayStack {
  const config = parseStackConfig({ ...exampleConfig(), ...changes })
  return new OutboxRelayStack(app, 'outbox-relay-orders', { config })
}

/** An invalid change to the example configuration and the full error message that it causes. */
export type Mistake = readonly [mistake: string, changes: Readonly<Record<string, unknown>>, message: string]

/** Returns the error from creating the example stack with these changes, or undefined if they're valid. */
export function catchExampleError(changes: Mistake[1]): unknown {
  try {
    exampleStack(changes)
    return undefined
  } catch (error) {
    return error
  }
}

const templates = new Map<string, Template>()

/** Returns the example stack's template. Templates are cached, so each set of changes is synthesized once. */
export function exampleTemplate(changes: Readonly<Record<string, unknown>> = {}): Template {
  const key = JSON.stringify(changes)
  const template = templates.get(key) ?? Template.fromStack(exampleStack(changes))
  templates.set(key, template)
  return template
}

/** Creates an empty stack that represents a user's own stack. */
export const otherStack = (): Stack =>
  new Stack(temporaryApp(), 'shop', { env: { account: '111122223333', region: 'eu-central-1' } })

/** Returns construct props with an existing cluster and a bus. */
export function buildOutboxProps(stack: Stack, changes: Partial<OutboxRelayProps>, id = ''): OutboxRelayProps {
  return {
    cluster: {
      clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop',
      secret: Secret.fromSecretCompleteArn(
        stack,
        `${id}Secret`,
        'arn:aws:secretsmanager:eu-central-1:111122223333:secret:shop-a1B2c3',
      ),
      database: 'shop',
    },
    destinations: { bus: OutboxDestination.eventBus(EventBus.fromEventBusName(stack, `${id}Bus`, 'shop')) },
    ...changes,
  }
}

/** Returns all resources of a type by logical ID. */
export const getResourcesByType = (template: Template, type: string): Readonly<Record<string, Resource>> =>
  template.findResources(type) as Readonly<Record<string, Resource>>

/** Returns the only resource with this type and logical ID prefix. Throws unless there's exactly one. */
export function resource(template: Template, type: string, idPrefix: string): Resource {
  const matches = Object.entries(getResourcesByType(template, type)).filter(([id]) => id.startsWith(idPrefix))
  if (matches.length !== 1) {
    throw new Error(`${matches.length} resources of type ${type} begin with ${idPrefix}`)
  }
  return matches[0]![1]
}

/** Returns a simulated ARN for the secret of a function's database user. */
export const userSecretArn = (name: string): string =>
  `arn:aws:secretsmanager:eu-central-1:111122223333:secret:OutboxUsers${name}-a1B2c3`

/** Returns a function's environment variables, with references to user secrets resolved. */
export function getFunctionEnvironment(template: Template, functionIdPrefix: string): Readonly<Record<string, string>> {
  const { Variables } = resource(template, 'AWS::Lambda::Function', functionIdPrefix).Properties.Environment as {
    readonly Variables: Readonly<Record<string, unknown>>
  }
  return Object.fromEntries(
    Object.entries(Variables).map(([name, value]) => [name, resolveSecretArns(value)]),
  ) as Record<string, string>
}

function resolveSecretArns(value: unknown): unknown {
  const { Ref, 'Fn::Join': join } = value as {
    readonly Ref?: string
    readonly 'Fn::Join'?: readonly [string, readonly unknown[]]
  }

  const [, secret] = /^OutboxUsers(\w+)[0-9A-F]{8}$/.exec(Ref ?? '') ?? []
  if (secret !== undefined) {
    return userSecretArn(secret)
  }
  if (Ref?.startsWith('OutboxHelperFunction') === true) {
    return Ref
  }

  const parts = join?.[1].map(resolveSecretArns)
  return parts?.every((part) => typeof part === 'string') === true ? parts.join('') : value
}

/** The ids of this package's warnings in a stack, without their prefix. Some appear only after synthesis. */
export function getWarningIds(stack: Stack): readonly string[] {
  return stack.node
    .findAll()
    .flatMap(({ node }) => node.metadata)
    .flatMap(({ data }) =>
      typeof data === 'string' ? (/\[ack: aurora-outbox-relay:(.+?)\]/.exec(data)?.[1] ?? []) : [],
    )
}

/** The statements of all policies, or all keys, of one resource type. */
export function policyStatements(template: Template, type: string): readonly Readonly<Record<string, unknown>>[] {
  return Object.values(getResourcesByType(template, type)).flatMap(
    ({ Properties }) =>
      (
        (Properties.PolicyDocument ?? Properties.KeyPolicy ?? Properties) as {
          readonly Statement: Record<string, unknown>[]
        }
      ).Statement,
  )
}

/** Synthesizes the app and returns a stack's warnings and info messages as `<level>: <text>`. */
export function getSynthesisMessages(stack: Stack): readonly string[] {
  const { messages } = (stack.node.root as App).synth().getStackArtifact(stack.artifactId)
  return messages.map(({ level, entry }) => `${level}: ${entry.data as string}`)
}

/** Like `getSynthesisMessages`, but returns only `refusal: <text>` if synthesis refuses the app. */
export function getSynthesisOutcome(stack: Stack): readonly string[] {
  try {
    return getSynthesisMessages(stack)
  } catch (error) {
    if (error instanceof ConfigurationError) {
      return [`refusal: ${error.message}`]
    }
    throw error
  }
}
