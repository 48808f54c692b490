import type { DatabaseOptions } from '../../db/open-database.js'

type StackAddress = Readonly<Record<'endpoint' | 'region' | 'resourceArn' | 'secretArn' | 'database', string>>

/** The options of every AWS client that calls a local stack. The SDK would otherwise take them from the developer's profile. */
export const LOCAL_CLIENT = {
  credentials: { accessKeyId: 'local', secretAccessKey: 'local' },
  // The SDK refuses either of these beside an endpoint.
  useFipsEndpoint: false,
  useDualstackEndpoint: false,
  // The mode `auto` asks EC2's metadata service for the region.
  defaultsMode: 'legacy',
} as const

/** Returns the options that reach a local stack's database through its Data API. */
export function databaseOptionsOf({ endpoint, region, resourceArn, secretArn, database }: StackAddress): DatabaseOptions {
  return { kind: 'data-api', resourceArn, secretArn, database, clientOptions: { ...LOCAL_CLIENT, endpoint, region } }
}
