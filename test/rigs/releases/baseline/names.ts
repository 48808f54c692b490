import path from 'node:path'
import type { Command } from 'commander'
import { z } from 'zod'
import { importByName, readFiles, readManifest } from './built-package.js'
import type { Facts } from './facts.js'

/** Returns the commands and their flags. Reads the parser because `--help` hides deprecated flags that still work. */
export async function readCommands(folder: string): Promise<Facts> {
  const createProgram = await importByName<(context: object) => Command>(folder, 'createProgram')
  const program = createProgram({ terminal: { environment: {} } })

  const facts: Facts = {}
  for (const name of Object.keys(readManifest(folder).bin)) {
    facts[`executable ${name}`] = true
  }
  for (const code of Object.values(await importByName<Record<string, number>>(folder, 'exitCode'))) {
    facts[`exit code ${code}`] = true
  }

  for (const command of [program, ...program.commands]) {
    for (const name of [command.name(), ...command.aliases()]) {
      facts[name] = true
      for (const option of command.options) {
        const flag = `${name} ${option.long ?? option.flags}`
        if (!option.required) {
          facts[flag] = true
        }
        if (option.required || option.optional) {
          facts[`${flag} <value>`] = true
        }
        if (option.variadic) {
          facts[`${flag} <value...>`] = true
        }
        if (option.short !== undefined) {
          facts[`${name} ${option.short}`] = flag
        }

        if (option.defaultValue !== undefined) {
          facts[`${flag} (default)`] = JSON.stringify(option.defaultValue)
        }
        for (const choice of option.argChoices ?? []) {
          facts[`${flag} ${choice}`] = true
        }
      }
    }
  }
  return facts
}

/** Returns the keys of the configuration file with the values that they accept, and the environment variables. */
export async function readConfiguration(folder: string): Promise<Facts> {
  const facts: Facts = {}
  const visit = (key: string, schema: z.core.JSONSchema._JSONSchema | undefined): void => {
    if (typeof schema !== 'object') {
      return
    }

    for (const type of [schema.type ?? []].flat()) {
      facts[`${key} is ${type}`] = true
    }
    for (const value of schema.enum ?? [schema.const ?? []].flat()) {
      facts[`${key} = ${String(value)}`] = true
    }
    for (const bound of ['minimum', 'maximum', 'minLength', 'maxLength', 'minItems', 'maxItems'] as const) {
      if (schema[bound] !== undefined) {
        facts[`${key} (${bound})`] = schema[bound]
      }
    }

    for (const [name, property] of Object.entries(schema.properties ?? {})) {
      if (schema.required?.includes(name) !== true) {
        facts[`${key}.${name} is optional`] = true
      }
      visit(`${key}.${name}`, property)
    }
    for (const variant of schema.anyOf ?? schema.oneOf ?? []) {
      const tag = variant.properties?.['type']
      visit(typeof tag === 'object' ? `${key}<${String(tag.const)}>` : key, variant)
    }

    for (const item of [schema.items].flat()) {
      visit(`${key}[]`, item)
    }
    const names = typeof schema.propertyNames === 'object' ? schema.propertyNames.enum : undefined
    for (const name of names ?? ['*']) {
      visit(`${key}.${String(name)}`, schema.additionalProperties)
    }
  }

  const schema = await importByName<z.ZodType>(folder, 'stackConfigSchema')
  visit('config', z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }))

  for (const { text } of readFiles(path.join(folder, 'dist/esm'), '.js')) {
    for (const [, name = ''] of text.matchAll(/\benv: "(OUTBOX_\w+)"/g)) {
      facts[`variable ${name}`] = true
    }
  }
  return facts
}

/** Returns what users' alarms, dashboards and log queries refer to. */
export async function readTelemetry(folder: string): Promise<Facts> {
  const facts: Facts = { 'metric namespace': await importByName<string>(folder, 'metricNamespace') }
  const metrics = await importByName<Record<string, { unit: string; byDestination: boolean }>>(
    folder,
    'metricCatalog',
    'metricCatalogue',
  )
  for (const [name, { unit, byDestination }] of Object.entries(metrics)) {
    facts[`metric ${name}`] = unit
    if (byDestination) {
      facts[`metric ${name} by destination`] = true
    }
  }

  const prometheusName = await importByName<(name: string) => string>(folder, 'prometheusName')
  for (const name of await importByName<string[]>(folder, 'prometheusMetrics')) {
    facts[`prometheus ${prometheusName(name)}`] = true
  }

  // The catalog of log messages ships only inside the handlers' bundles.
  for (const { text } of readFiles(path.join(folder, 'dist/lambdas'), '.mjs')) {
    for (const [, id = ''] of text.matchAll(/[{,]"?([a-z-]+)"?:\{level:"[A-Z]+"/g)) {
      facts[`log ${id}`] = true
    }
  }
  return facts
}
