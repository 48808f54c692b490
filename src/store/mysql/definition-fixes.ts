import type { MigrationEngine } from '../schema/port.js'
import { quotedSchema } from './sql-name.js'

/** Writers queue up behind a waiting metadata lock, and the default timeout is a year. */
const SHORT_LOCK_WAIT = 'SET SESSION lock_wait_timeout = 2'

export const restoreDefinition: MigrationEngine['restoreDefinition'] = (schema, { attribute, object, expected }) => {
  const outbox = quotedSchema(schema)
  const routine = object.replace(' ', ` ${outbox}.`)
  if (attribute === 'security') {
    return { statements: [SHORT_LOCK_WAIT, `ALTER ${routine} SQL SECURITY ${expected}`] }
  }
  if (attribute === 'visibility') {
    return { statements: [SHORT_LOCK_WAIT, `ALTER TABLE ${outbox}.${object.replace('.', ' ALTER INDEX ')} VISIBLE`] }
  }

  // MySQL can't replace a trigger or routine atomically. Without its trigger, an event would be stored but not queued.
  const drop = attribute === 'trigger' ? `DROP TRIGGER ${object.replace(/^\w+/, outbox)}` : `DROP ${routine}`
  return {
    statements: [SHORT_LOCK_WAIT, drop],
    precaution: 'stop the relays, any erasures and the services that write events until the migration has finished',
    needsMigration: true,
  }
}

/** An online `ALTER TABLE` replays concurrent writes, including those that were rejected as duplicates. */
const DUPLICATE_PRECAUTION =
  'check the table for duplicates (if it has none and the fix fails with error 1062, a retried write caused the error, ' +
  'so stop the services and relays and run the fix again)'

/** A single statement replaces the key, so the table always has one. */
export const restoreKey: MigrationEngine['restoreKey'] = (schema, key, installed) => {
  const { table, name, definition, isPrimary } = key
  const qualifiedTable = `${quotedSchema(schema)}.${table}`

  const dropPrimaryKey = installed.has(`primary key ${table}`) ? 'DROP PRIMARY KEY, ' : ''
  const replace = isPrimary ? `${dropPrimaryKey}ADD PRIMARY KEY` : `DROP KEY ${name}, ADD UNIQUE KEY ${name}`
  const columns = definition.slice(1, -1)

  // An AUTO_INCREMENT column that a tool added as the primary key must stay indexed.
  const counter = installed.get(`counter ${table}`)
  const shouldIndexCounter = isPrimary && counter !== undefined && !columns.split(', ').includes(counter)
  const indexCounter = shouldIndexCounter ? `, ADD KEY (${quoteName(counter)})` : ''

  // Without the key, a self-join would compare every pair of a consumer's records.
  const rankedRecords = `SELECT ${columns}, handled_at, RANK() OVER (PARTITION BY ${columns} ORDER BY handled_at DESC) AS place FROM ${qualifiedTable}`
  // A DELETE can only target an alias if the connection has a default database.
  const deleteDuplicates = `DELETE ${qualifiedTable} FROM (${rankedRecords}) ranked STRAIGHT_JOIN ${qualifiedTable} USING (${columns}, handled_at) WHERE ranked.place > 1`
  // With outdated statistics, the DELETE scans the table once for each duplicate.
  const analyze = `ANALYZE TABLE ${qualifiedTable}`
  const statements = [
    SHORT_LOCK_WAIT,
    ...(table.startsWith('inbox') ? [analyze, deleteDuplicates] : []),
    `ALTER TABLE ${qualifiedTable} ${replace} ${definition}${indexCounter}, LOCK=NONE`,
  ]
  return { statements, precaution: DUPLICATE_PRECAUTION }
}

export const dropIndex: MigrationEngine['dropIndex'] = (schema, table, name) => ({
  statements: [SHORT_LOCK_WAIT, `ALTER TABLE ${quotedSchema(schema)}.${table} DROP KEY ${quoteName(name)}, LOCK=NONE`],
})

const quoteName = (name: string): string => `\`${name.replaceAll('`', '``')}\``
