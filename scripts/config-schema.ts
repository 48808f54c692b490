// Writes config.schema.json. The package build runs this script.
import { z } from 'zod'
import type { PropertyDoc } from '../src/destinations/shared/config-property.js'
import { partialConfigSchema, stackConfigSchema } from '../src/config/file/schema.js'
import { tuningNames } from '../src/config/relay-tuning.js'
import { type Setting, relaySettings } from '../src/config/settings.js'
import { writeGeneratedFile } from './generated-file.js'

/** Returns the contents of config.schema.json, which editors use for completion and validation. */
export function renderConfigSchema(): string {
  const tuning = tuningNames.map((name) => {
    const setting = relaySettings[name]
    const { min, max } = detectRange(setting)
    return [
      name,
      z
        .int()
        .min(min)
        .max(max)
        .optional()
        .meta({ doc: setting.doc, otherwise: String(setting.default) }),
    ] as const
  })

  const relay = z
    .strictObject(Object.fromEntries(tuning))
    .optional()
    .meta({ ...stackConfigSchema.shape.relay.meta() })

  // The partial schema is used because a file for `outbox local` needs neither installation nor cluster.
  const schema = z.toJSONSchema(partialConfigSchema.extend({ relay }), { target: 'draft-7', io: 'input' })
  return `${JSON.stringify({ title: 'Outbox Relay configuration', ...schema }, withDescription, 2)}\n`
}

/** Detects a setting's range from its out-of-range error messages because the parser doesn't expose it. */
export function detectRange({ parse }: Setting<number>): { readonly min: number; readonly max: number } {
  const findBound = (text: string): number =>
    Number(/-?\d+$/.exec(parse.safeParse(text).error?.issues[0]?.message ?? '')?.[0])
  return { min: findBound('-999999999999'), max: findBound('999999999999') }
}

/** Turns a property's documentation into the standard `description` keyword, without Markdown links. */
function withDescription(_key: string, node: unknown): unknown {
  if (typeof node !== 'object' || node === null || !('doc' in node)) {
    return node
  }

  const { doc, otherwise, value, ...keywords } = node as PropertyDoc
  const sentences = [
    doc,
    ...(value === undefined ? [] : [`Allowed: ${value}`]),
    otherwise.startsWith('required') ? `It is ${otherwise}` : `Default: ${otherwise}`,
  ]
  return { description: `${sentences.join('. ')}.`.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1'), ...keywords }
}

if (import.meta.main) {
  writeGeneratedFile('config.schema.json', renderConfigSchema())
}
