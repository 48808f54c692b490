// Emits the type declarations of the package's entry points using TypeScript 6's JavaScript API.
import path from 'node:path'
import ts from 'typescript'
import { entryPoints, root } from './build.mjs'

const { config } = ts.readConfigFile(path.join(root, 'tsconfig.json'), ts.sys.readFile)

/**
 * Loads only the CDK core because the index imports 40 MB of service types. `npm run lint` verifies that we import
 * nothing else from the index.
 */
export const cdkCoreOnly = { 'aws-cdk-lib': [path.join(root, 'node_modules/aws-cdk-lib/core/index.d.ts')] }

/** @type {ts.CompilerOptions} */
export const compilerOptions = {
  ...ts.parseJsonConfigFileContent({ ...config, include: [], files: [] }, ts.sys, root).options,
  noEmit: false,
  noCheck: true,
  incremental: false,
  tsBuildInfoFile: undefined,
  declaration: true,
  emitDeclarationOnly: true,
  rootDir: root,
  outDir: root,
  paths: cdkCoreOnly,
}

/**
 * Emits declarations for the entry points and the types that they reference, skipping other internal modules.
 *
 * @param {ts.CompilerHost} host
 * @returns {Map<string, string>} The declarations by source path, such as `src/client/drivers/pg.ts`.
 */
export function emitDeclarations(host = ts.createCompilerHost(compilerOptions)) {
  // Comments are copied as text, so there is no need to parse them.
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone
  const sources = Object.values(entryPoints)
  const program = ts.createProgram(
    sources.map((source) => path.join(root, source)),
    compilerOptions,
    host,
  )

  const texts = new Map()
  const emitWithImports = (source) => {
    if (texts.has(source)) {
      return
    }

    const file = program.getSourceFile(path.join(root, source))
    const { diagnostics } = program.emit(file, (_, text) => texts.set(source, text), undefined, true)
    if (diagnostics.length > 0) {
      throw new Error(ts.formatDiagnostics(diagnostics, host))
    }

    for (const { fileName } of ts.preProcessFile(texts.get(source)).importedFiles) {
      if (fileName.startsWith('.')) {
        emitWithImports(path.join(path.dirname(source), fileName.replace(/\.js$/, '.ts')))
      }
    }
  }

  sources.forEach(emitWithImports)
  return texts
}
