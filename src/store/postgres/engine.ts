import type { Engine } from '../shared/engine-port.js'
import { debezium } from './debezium.js'
import { migration } from './migration.js'
import { operations } from './operations.js'
import { privileges } from './privileges.js'
import { queue } from './queue.js'
import { reports } from './reports.js'
import { diagnoseSettings } from './settings.js'
import { quotedSchema } from './sql-name.js'
import { dialect } from './dialect.js'

/** This engine supports PostgreSQL 13 and later. */
export const postgres: Engine = {
  name: 'postgres',
  quoted: quotedSchema,
  dialect,
  privileges,
  queue,
  reports,
  operations,
  diagnoseSettings,
  debezium,
  migration,
}
