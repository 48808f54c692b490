// Synthesizes an app and reads its templates, warnings and validation report.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type App, Stack, Stage } from 'aws-cdk-lib'
import { Role } from 'aws-cdk-lib/aws-iam'
import type { IConstruct } from 'constructs'
import { createApp } from '../../support/deployment/cdk-app.js'

interface TemplateResource {
  readonly Type: string
  readonly Properties?: Readonly<Record<string, unknown>>
  readonly DependsOn?: readonly string[]
  readonly Condition?: string
  readonly Metadata?: { readonly 'aws:cdk:path'?: string }
}

interface Template {
  readonly Resources?: Readonly<Record<string, TemplateResource>>
}

export interface Resource {
  /** The construct path. */
  readonly path: string
  /** The part of the path that's the same in every placement. */
  readonly name: string
  readonly stack: Stack
  readonly type: string
  readonly properties: Readonly<Record<string, unknown>>
  readonly condition: string | undefined
  /** The paths of the resources in `DependsOn`. */
  readonly dependsOn: readonly string[]
  /** The paths of the resources in the same template that this resource refers to. */
  readonly references: readonly string[]
}

export interface Synthesis {
  /** The templates, by the path of their stack. */
  readonly templates: Readonly<Record<string, Template>>
  readonly resources: readonly Resource[]
  /** The IDs of the warnings and errors that come from our constructs. */
  readonly warnings: readonly string[]
  /** What the CDK's template validation reports about our constructs. */
  readonly violations: readonly string[]
  readonly rolePaths: readonly string[]
}

interface ValidationReport {
  readonly pluginReports: readonly {
    readonly pluginName: string
    readonly violations: readonly {
      readonly ruleName: string
      readonly description: string
      readonly violatingConstructs?: readonly { readonly constructPath?: string }[]
    }[]
  }[]
}

/** Returns whether a path is inside one of our constructs, given the IDs in host.ts. */
export const isOurs = (path: string): boolean =>
  /(^|\/)(Outbox|(Consumer)?User|StockQueue|Consumer-[\w-]+)(\/|$)/.test(path)

export function synthesizeApp(context: Readonly<Record<string, unknown>>, build: (app: App) => void): Synthesis {
  const outdir = mkdtempSync(join(tmpdir(), 'outbox-hosting-'))
  try {
    const app = createApp(outdir, {
      ...context,
      'aws:cdk:enable-path-metadata': true,
      // Have the CDK write its validation report without printing it or throwing.
      '@aws-cdk/core:failSynthOnValidationErrors': false,
    })
    build(app)
    app.synth()

    const constructs = app.node.findAll()
    const templates = constructs
      .filter((construct) => Stack.isStack(construct))
      .map((stack) => ({ stack, template: readTemplate(stack) }))
    return {
      templates: Object.fromEntries(templates.map(({ stack, template }) => [stack.node.path, template])),
      resources: templates.flatMap(({ stack, template }) => listResources(stack, template)),
      warnings: constructs.flatMap(listWarnings),
      violations: readViolations(outdir),
      rolePaths: constructs.filter((construct) => Role.isRole(construct)).map(({ node }) => node.path),
    }
  } finally {
    rmSync(outdir, { recursive: true, force: true })
  }
}

function readTemplate(stack: Stack): Template {
  return JSON.parse(readFileSync(join(Stage.of(stack)?.outdir ?? '', stack.templateFile), 'utf8')) as Template
}

function listResources(stack: Stack, { Resources = {} }: Template): Resource[] {
  const getPath = (id: string): string => Resources[id]?.Metadata?.['aws:cdk:path'] ?? `${stack.node.path}/${id}`

  return Object.entries(Resources).map(([id, resource]) => {
    const references = [...JSON.stringify(resource).matchAll(/"(?:Ref":|Fn::GetAtt":\[)"(\w+)"/g)]
      .map(([, referencedId = '']) => referencedId)
      .filter((referencedId) => referencedId in Resources)
    // Omit the cluster's ID from the constructs inside it, and the hashes from the IDs of policies and mappings.
    const name = getPath(id)
      .slice(stack.node.path.length + 1)
      .replace(/^Db\/(?=Outbox|User)/, '')
      .replace(/User[\da-f]{10}/, 'User')
      .replace(/^(Consumer-\w+)-[\da-f]{8}/, '$1')

    return {
      path: getPath(id),
      name,
      stack,
      type: resource.Type,
      properties: resource.Properties ?? {},
      condition: resource.Condition,
      dependsOn: (resource.DependsOn ?? []).map(getPath),
      references: references.map(getPath),
    }
  })
}

function listWarnings({ node }: IConstruct): string[] {
  return node.metadata
    .filter(({ type }) => type === 'aws:cdk:warning' || type === 'aws:cdk:error')
    .map(({ data }) => String(data))
    .filter((text) => isOurs(node.path) || text.includes('aurora-outbox-relay'))
    .map((text) => /\[ack: (?:aurora-outbox-relay:)?(.*)\]/.exec(text)?.[1] ?? text)
}

function readViolations(outdir: string): string[] {
  // There's no report if validation is disabled or the CDK is too old to support it.
  const file = join(outdir, 'validation-report.json')
  if (!existsSync(file)) {
    return []
  }

  const { pluginReports } = JSON.parse(readFileSync(file, 'utf8')) as ValidationReport
  return pluginReports
    .filter(({ pluginName }) => !pluginName.includes('Annotation'))
    .flatMap(({ violations }) => violations)
    .filter(({ violatingConstructs = [] }) =>
      violatingConstructs.some(({ constructPath = '' }) => isOurs(constructPath)),
    )
    .map(({ ruleName, description }) => `${ruleName} ${description}`)
}
