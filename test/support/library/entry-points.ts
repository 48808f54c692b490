import * as dataApi from '../../../src/client/drivers/data-api.js'
import * as drizzle from '../../../src/client/drivers/drizzle.js'
import * as kysely from '../../../src/client/drivers/kysely.js'
import * as mysql2 from '../../../src/client/drivers/mysql2.js'
import * as pg from '../../../src/client/drivers/pg.js'
import * as prisma from '../../../src/client/drivers/prisma.js'
import * as sql from '../../../src/client/drivers/sql.js'

/** The current entry points that export a writer and an inbox, with their names. */
export const driverEntryPoints = Object.entries({ 'data-api': dataApi, drizzle, kysely, mysql2, pg, prisma, sql })
