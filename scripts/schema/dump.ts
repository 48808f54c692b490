// Renders the installed schema for people to read.
import type { SqlSources } from '../../src/store/schema-files.js'
import { columnSql } from '../../src/store/schema/statements.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { OtherObject, Snapshot, Table } from './catalog.js'
import { tableComments } from './comments.js'
import type { Installation } from './effects.js'

const LINE_LENGTH = 130

const sections: Readonly<Record<OtherObject['kind'], string>> = {
  sequence: 'Sequences',
  view: 'Views',
  trigger: 'Triggers',
  routine: 'Routines',
}

export function renderSchemaDump(engine: EngineName, sources: SqlSources, installation: Installation): string {
  const { snapshot } = installation
  const undocumentedTable = snapshot.tables.find(({ name }) => !Object.hasOwn(tableComments, name))
  if (undocumentedTable !== undefined) {
    throw createMissingCommentError(`table ${undocumentedTable.name}`)
  }

  const tables = Object.keys(tableComments).flatMap((name) => snapshot.tables.filter((table) => table.name === name))
  const title = `Schema version ${sources.migrations.length} on ${engine === 'mysql' ? 'MySQL' : 'PostgreSQL'}`
  const command = engine === 'mysql' ? 'outbox migrate --print --engine mysql' : 'outbox migrate --print'
  const paragraphs = [
    wrap(
      `${title}, with the inbox. This file is for reference only. To print the installation script, run ` +
        `\`${command}\`. For the inbox's script, run it again with --inbox.`,
      '-- ',
    ),
    ...tables.map((table) => renderTable(table, snapshot)),
    ...Object.entries(sections).flatMap(([kind, heading]) => {
      const objects = snapshot.objects.filter((object) => object.kind === kind)
      return objects.length === 0
        ? []
        : [`-- ${heading}\n--\n${objects.map((object) => renderObject(object, sources, installation)).join('\n--\n')}`]
    }),
  ]
  return `${paragraphs.join('\n\n')}\n`
}

const createMissingCommentError = (subject: string): Error =>
  new Error(`The ${subject} has no comment. Add one to scripts/schema/comments.ts.`)

function renderTable({ name, primaryKey, isUnlogged, options }: Table, snapshot: Snapshot): string {
  const comments = tableComments[name]
  const columns = snapshot.columns
    .filter(({ table }) => table === name)
    .map((column) => {
      const comment = comments?.columns[column.name]
      if (comment === undefined) {
        throw createMissingCommentError(`column ${name}.${column.name}`)
      }

      const clauses = [`${column.name} ${columnSql({ ...column, checks: [] })}`, ...(column.checks ?? [])]
      const lines = clauses.map((clause, index) =>
        wrap(clause.replaceAll('`', ''), index === 0 ? '  ' : '    ', '    '),
      )
      return [wrap(comment, '  -- '), ...lines].join('\n')
    })

  const elements = [...columns, ...(primaryKey === undefined ? [] : [`  PRIMARY KEY ${primaryKey}`])]
  const indexes = snapshot.indexes
    .filter(({ table }) => table === name)
    .map((index) => `CREATE ${index.isUnique ? 'UNIQUE ' : ''}INDEX ${index.name} ON ${name} ${index.definition};`)

  return [
    wrap(comments?.table ?? '', '-- '),
    `CREATE ${isUnlogged === true ? 'UNLOGGED ' : ''}TABLE ${name} (`,
    elements.join(',\n'),
    wrap(options === undefined ? ');' : `) ${options};`, '', '  '),
    ...indexes,
  ].join('\n')
}

/** Lists an object with its source and the roles that may use it. The source has its body and its comments. */
function renderObject(
  { kind, name, signature }: OtherObject,
  sources: SqlSources,
  { effects, snapshot }: Installation,
): string {
  const [source] =
    [...effects].findLast(([, list]) => list.some((effect) => effect.kind === kind && effect.name === name)) ?? []
  const file = sources.functions.find(({ path }) => path === source)?.file ?? source
  const roles = snapshot.grants.filter(({ object }) => object === name).map(({ role }) => role)
  const notes = [
    ...(file === undefined ? [] : [`Source: ${file}.`]),
    ...(roles.length === 0 ? [] : [`Granted to ${roles.join(', ')}.`]),
  ]

  const declaration = wrap(`${name}${kind === 'routine' ? '' : ' '}${signature}`, '-- ', '--     ')
  return notes.length === 0 ? declaration : `${declaration}\n${wrap(notes.join(' '), '--   ')}`
}

/** Breaks a text into lines after spaces and commas. */
function wrap(text: string, prefix: string, laterPrefix = prefix): string {
  const lines: string[] = []
  let line = prefix
  for (const word of text.split(/(?<=[ ,])(?! )/)) {
    if (line.length + word.length > LINE_LENGTH - 1) {
      lines.push(line)
      line = laterPrefix
    }
    line += word
  }
  return [...lines, line].map((wrappedLine) => wrappedLine.trimEnd()).join('\n')
}
