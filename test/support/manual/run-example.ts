// Runs a TypeScript block from the manual without installing the package.
import { compileFunction } from 'node:vm'
import { transformSync } from 'esbuild'

/** Runs a code block with the specified variables instead of its imports, and returns its export. */
export function runExample(example: string, scope: Record<string, unknown>): Promise<unknown> {
  const body = example.replaceAll(/^import .*/gm, '').replace(/^export const \w+ =/m, 'return')
  const { code } = transformSync(`(async () => { ${body} })()`, { loader: 'ts' })
  const run = compileFunction(`return ${code}`, Object.keys(scope)) as (...values: unknown[]) => Promise<unknown>
  return run(...Object.values(scope))
}
