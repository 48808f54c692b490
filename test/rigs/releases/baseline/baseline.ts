import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { observeBehavior } from './behavior.js'
import { readFiles } from './built-package.js'
import type { Declarations } from './declarations.js'
import type { Facts } from './facts.js'
import { readCommands, readConfiguration, readTelemetry } from './names.js'
import { synthesizeResources } from './resources.js'
import { readFrozenSql } from './sql.js'

export const baselineFolder = fileURLToPath(new URL('../../../upgrade/baselines', import.meta.url))

/** Each section's reader takes the folder of a built checkout. The same reader records a release and checks later code. */
export const sections = {
  sql: readFrozenSql,
  commands: readCommands,
  configuration: readConfiguration,
  telemetry: readTelemetry,
  behavior: observeBehavior,
  resources: synthesizeResources,
} satisfies Record<string, (folder: string) => Facts | Promise<Facts>>

/** Everything that later releases must keep. */
export type Baseline = Readonly<Record<keyof typeof sections, Facts>> & { readonly declarations: Declarations }

/** Reads the baselines of all recorded releases. */
export function readBaselines(): { release: string; baseline: Baseline }[] {
  const files = readFiles(baselineFolder, '.json')
  if (files.length === 0) throw new Error(`${baselineFolder} has no baseline`)
  return files.map(({ file, text }) => ({ release: path.basename(file, '.json'), baseline: JSON.parse(text) as Baseline }))
}
