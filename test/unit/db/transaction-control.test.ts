import { expect, test } from 'vitest'
import { commitsOnMysql, controlsTransaction } from '../../../src/db/data-api/statement-kind.js'

function findEngines(sql: string): string {
  if (controlsTransaction(sql)) {
    return 'both engines'
  }
  return commitsOnMysql(sql) ? 'MySQL' : 'neither engine'
}

test.each([
  ['begin;', 'both engines'],
  ['START /* helper */ TRANSACTION READ ONLY', 'both engines'],
  ['-- name: Save\nCOMMIT AND CHAIN', 'both engines'],
  ['END', 'both engines'],
  ['ROLLBACK WORK', 'both engines'],
  ['ABORT', 'both engines'],
  ["PREPARE TRANSACTION 'order'", 'both engines'],
  ['TRUNCATE orders', 'MySQL'],
  ['LOCK TABLES orders WRITE', 'MySQL'],
  ['CREATE TABLE temporary (id int)', 'MySQL'],
  ["SET PASSWORD = 'new'", 'MySQL'],
  ['SET autocommit = 1', 'MySQL'],
  ['SET @@session.autocommit:=ON', 'MySQL'],
  ['SET autocommit = 0', 'neither engine'],
  ["SET @note = 'autocommit = 1'", 'neither engine'],
  ['UPDATE settings SET autocommit = 1', 'neither engine'],
  ['ROLLBACK TO part', 'neither engine'],
  ['rollback transaction to savepoint part', 'neither engine'],
  ['ROLLBACK # undo\nWORK /* only */ TO part', 'neither engine'],
  ['CREATE TEMPORARY TABLE draft (id int)', 'neither engine'],
  ['DROP PREPARE lookup', 'neither engine'],
  ["/* COMMIT */ SELECT '; ROLLBACK'", 'neither engine'],
  ['DO $$ BEGIN PERFORM 1; END $$', 'neither engine'],
  ['CHECKSUM TABLE orders', 'neither engine'],
  ['', 'neither engine'],
])('%j begins or ends a transaction on %s', (sql, engines) => {
  expect(findEngines(sql)).toBe(engines)
})
