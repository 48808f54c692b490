import type { DriverLoaders } from './direct/driver.js'

/** Loads each driver for direct connections on first use. */
export const drivers: DriverLoaders = {
  postgres: async () => (await import('./pg/driver.js')).loadDriver(),
  mysql: async () => (await import('./mysql2/driver.js')).loadDriver(),
}
