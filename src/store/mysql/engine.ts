import type { Engine } from '../shared/engine-port.js'
import { debezium } from './debezium.js'
import { migration } from './migration.js'
import { operations } from './operations.js'
import { privileges } from './privileges.js'
import { placement } from './placement.js'
import { queue } from './queue.js'
import { reports } from './reports.js'
import { diagnoseSettings } from './settings.js'
import { quotedSchema } from './sql-name.js'
import { dialect } from './dialect.js'

/** This engine supports MySQL 8.0.31 and later, which includes Aurora MySQL from 3.07. */
export const mysql: Engine = {
  name: 'mysql',
  quoted: quotedSchema,
  dialect,
  privileges,
  queue,
  reports,
  operations,
  diagnoseSettings,
  placement,
  debezium,
  migration,
}
