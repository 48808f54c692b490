import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { relayPass } from '../../../src/core/relay/relay-pass.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { configure } from '../../../src/store/routing/configure.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { buildRelease } from '../releases/build-release.js'
import type { SimulatedDatabase } from './database.js'
import { openMysql } from './mysql.js'
import { openPostgres } from './postgres.js'

/** The release used for comparisons. */
export const EARLIER_RELEASE = '16d2283'

/** The parts of a release that a simulation runs. */
export type Product = typeof current

const current = { relayPass, createOutboxStore, configure, schemaSql }

/** An installed outbox for running simulations sequentially. */
export interface Lab {
  readonly engine: EngineName
  readonly database: SimulatedDatabase
  readonly product: Product
}

/**
 * Installs the outbox with a simulated clock. It replaces the schema `outbox` at `url`.
 *
 * @example
 * const lab = await openLab('postgres', url)
 * const { medianWait } = measure(await simulate(lab, parseScenario('503/burst500')))
 * await lab.database.close()
 */
export async function openLab(engine: EngineName, url: string, product = current): Promise<Lab> {
  const open = engine === 'mysql' ? openMysql : openPostgres
  return { engine, product, database: await open(url, product.schemaSql({ schema: 'outbox', engine })) }
}

export async function loadProduct(commit: string): Promise<Product> {
  const folder = path.join(await buildRelease(commit), 'dist/esm/src')
  const files = [
    'core/relay/relay-pass',
    'store/queue/outbox-store',
    'store/queue/configure',
    'store/migrate/schema-sql',
  ]
  const modules = await Promise.all(
    files.map((file) => import(pathToFileURL(`${folder}/${file}.js`).href) as Promise<object>),
  )
  return Object.assign({}, ...modules) as Product
}
