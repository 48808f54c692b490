import { expect, test } from 'vitest'
import { findTransactionControl } from '../../../src/db/data-api/statement-kind.js'

test.each([
  ['begin;', 'begin'],
  ['START /* helper */ TRANSACTION READ ONLY', 'begin'],
  ['-- name: Save\nCOMMIT AND CHAIN', 'commit'],
  ['END', 'commit'],
  ['ROLLBACK WORK', 'rollback'],
  ['ABORT', 'rollback'],
  ['TRUNCATE orders', 'mysql-commit'],
  ['LOCK TABLES orders WRITE', 'mysql-commit'],
  ['CREATE TABLE temporary (id int)', 'mysql-commit'],
  ['ROLLBACK TO part', undefined],
  ['rollback transaction to savepoint part', undefined],
  ['ROLLBACK # undo\nWORK /* only */ TO part', undefined],
  ['CREATE TEMPORARY TABLE draft (id int)', undefined],
  ['DROP PREPARE lookup', undefined],
  ["/* COMMIT */ SELECT '; ROLLBACK'", undefined],
  ['DO $$ BEGIN PERFORM 1; END $$', undefined],
  ['CHECKSUM TABLE orders', undefined],
  ['', undefined],
])('the transaction control in %j is %s', (sql, control) => {
  expect(findTransactionControl(sql)).toBe(control)
})
