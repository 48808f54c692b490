// Puts the manual's TypeScript into a project with the compiler options of `cdk init`.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import ts from 'typescript'
import { parseCodeBlocks } from './code-blocks.js'

const TEMPLATE = 'node_modules/aws-cdk/lib/init-templates/app/typescript/tsconfig.json'
const OTHER_PAGES = [
  'docs/operate/cli-tasks.md',
  'docs/guide/aws-destinations.md',
  'docs/guide/database-libraries.md',
  'docs/guide/replace-a-publish-call.md',
]
const DRIVERS = ['data-api', 'drizzle', 'kysely', 'mysql2', 'pg', 'prisma', 'sql']

/** Returns the README, the pages in docs/start and the other pages with complete TypeScript examples. */
function compiledPages(): readonly string[] {
  const firstPages = readdirSync('docs/start').map((page) => `docs/start/${page}`)
  return ['README.md', ...firstPages, ...OTHER_PAGES]
}

/** Writes a module for each block, named after its page and line, and returns how many there are. */
export function writeCdkProject(folder: string): number {
  const write = (file: string, text: string): void => {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true })
    writeFileSync(path.join(folder, file), text)
  }

  cpSync(TEMPLATE, path.join(folder, 'tsconfig.json'))
  // The template asks for these types, which no block uses.
  write('node_modules/@types/jest/index.d.ts', '')
  cpSync('test/support/manual/assumed.d.txt', path.join(folder, 'assumed.d.ts'))
  for (const name of ['package.json', 'dev.ts', 'bin', 'lib', 'src', 'test']) {
    cpSync(`examples/serverless/${name}`, path.join(folder, 'tutorial', name), { recursive: true })
  }
  for (const driver of DRIVERS) {
    write(`drivers/${driver}.ts`, buildDriverModule(driver))
  }
  write('drivers/stub.ts', STUB_MODULE)

  let blockCount = 0
  for (const page of compiledPages()) {
    const text = readFileSync(page, 'utf8')
    // An excerpt or a copy of a file has more words in its fence. The tutorial's files are compiled whole instead.
    // A fragment uses names that can't be declared here, which the first pages must not do.
    const compiledFences = page.startsWith('docs/start/') ? /^(ts|typescript)( fragment)?$/ : /^(ts|typescript)$/
    const blocks = parseCodeBlocks(text).filter(({ info }) => compiledFences.test(info))
    for (const { code, start } of blocks) {
      const [, name = `line-${text.slice(0, start).split('\n').length}.ts`] = /^ *\/\/ (\S+\.ts)\n/.exec(code) ?? []
      write(`${page}/${name}`, toModule(code))
      blockCount += 1
    }
  }
  return blockCount
}

const buildDriverModule = (driver: string): string => `
  import { createInbox, createOutbox, eventHandler, sqsHandler, sqsRecordHandler } from 'aurora-outbox-relay/${driver}'
  export const outbox = createOutbox()
  export const inbox = createInbox({ consumer: 'stock', database: undefined as never })
  export const handlers = [sqsHandler(inbox, {}), sqsRecordHandler(inbox, {}), eventHandler(inbox, {})] as const
`

/** The compiler must be able to name the inferred type of the stub's parameter. */
const STUB_MODULE = `
  import type { DataApiDatabase } from 'aurora-outbox-relay/data-api'
  export const stub = {
    execute: async (statement) => ({ rows: [{ sql: statement.sql }], updatedRows: 0, repeated: false }),
  } satisfies Partial<DataApiDatabase>
`

/** Exports a block's values because only then must the compiler name their types. */
function toModule(code: string): string {
  if (code.trimStart().startsWith('{')) {
    return `export const route: Route = ${code}`
  }
  const source = ts.createSourceFile('block.ts', `${code}\nexport {}`, ts.ScriptTarget.Latest, true)
  const needsExport = (statement: ts.Statement): boolean =>
    (ts.isVariableStatement(statement) || ts.isFunctionDeclaration(statement)) &&
    !statement.getText().startsWith('export')
  return source.statements
    .map((statement) => `${needsExport(statement) ? 'export ' : ''}${rewriteForTopLevel(statement)};`)
    .join('\n')
}

/**
 * A reader puts a block into a constructor or an async function. The template's modules allow neither `this` nor
 * `await`.
 */
function rewriteForTopLevel(node: ts.Node): string {
  if (node.kind === ts.SyntaxKind.ThisKeyword) {
    return 'scope'
  }
  if (ts.isAwaitExpression(node)) {
    return `awaited(${rewriteForTopLevel(node.expression)})`
  }
  if (ts.isFunctionLike(node) || ts.isClassLike(node)) {
    return node.getText()
  }

  const { text } = node.getSourceFile()
  let [result, position] = ['', node.getStart()]
  node.forEachChild((child) => {
    result += text.slice(position, child.getStart()) + rewriteForTopLevel(child)
    position = child.end
  })
  return result + text.slice(position, node.end)
}
