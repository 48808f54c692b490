import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'

interface Manifest {
  readonly bin: { readonly outbox: string }
  readonly exports: Readonly<Record<string, { readonly import?: { readonly default: string } }>>
}

/** Reads the package.json of a checkout. */
export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')) as Manifest
}

/** Reads all files with this extension below a folder. The paths are relative to it. */
export function readFiles(folder: string, extension: string): { file: string; text: string }[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith(extension))
    .sort()
    .map((file) => ({ file, text: readFileSync(path.join(folder, file), 'utf8').replaceAll('\r\n', '\n') }))
}

/**
 * Imports a value from whichever built module exports it so that source files can move. If the value was renamed, list
 * its current name and then the names that earlier releases use.
 */
export async function importByName<Value>(folder: string, ...names: [string, ...string[]]): Promise<Value> {
  const modules = path.join(folder, 'dist/esm')
  const files = readFiles(modules, '.js')

  for (const name of names) {
    const exported = new RegExp(`^export \\{[^}]*\\b${name}\\b`, 'm')
    const found = files.find(({ text }) => exported.test(text))
    if (found !== undefined) {
      const module = (await import(pathToFileURL(path.join(modules, found.file)).href)) as Record<string, unknown>
      return module[name] as Value
    }
  }
  throw new Error(`No module in ${modules} exports ${names.join(' or ')}. If it was renamed, add its new name here.`)
}
