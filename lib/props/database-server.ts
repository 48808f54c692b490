import { Token } from 'aws-cdk-lib'
import type { IVpc } from 'aws-cdk-lib/aws-ec2'
import type { Endpoint, IDatabaseCluster, IDatabaseInstance } from 'aws-cdk-lib/aws-rds'
import { throwConfigError } from '../../src/config/problem.js'
import type { OutboxEndpoint } from './outbox-relay-props.js'

/** A cluster or an instance, which the app creates or imports. */
export type RdsDatabase = IDatabaseCluster | IDatabaseInstance

/** The address of a database or proxy that functions connect to directly. */
export interface DatabaseServer extends OutboxEndpoint {
  readonly port: number
  /** The database's VPC, if the app creates the database. */
  readonly vpc?: IVpc | undefined
}

export const defaultPorts = { postgres: 5432, mysql: 3306 } as const

const engines: Readonly<Record<string, OutboxEndpoint['engine']>> = {
  'aurora-mysql': 'mysql',
  'aurora-postgresql': 'postgres',
  mysql: 'mysql',
  postgres: 'postgres',
}

/** Returns the engine, or undefined if it's unknown or unsupported. */
export function findEngine({ engine }: RdsDatabase): OutboxEndpoint['engine'] | undefined {
  return engines[engine?.engineType ?? '']
}

/** @throws ConfigurationError if the engine or the endpoint is unknown, or the engine is not supported. */
export function resolveDatabaseServer(database: RdsDatabase): DatabaseServer {
  const { path } = database.node
  if (database.engine === undefined) {
    throwConfigError('cluster', `is ${path}, which was imported without its engine. Add "engine" to its attributes`)
  }

  const engine = findEngine(database)
  if (engine === undefined) {
    throwConfigError('cluster', `is ${path}, whose engine is ${database.engine.engineType}. Use PostgreSQL or MySQL`)
  }

  const { hostname: host, port } = getEndpoint(database)
  return { engine, host, port, connections: database.connections, vpc: (database as { readonly vpc?: IVpc }).vpc }
}

/** Returns the URL that a function connects to. Its credentials come from a secret. */
export function buildDatabaseUrl({ engine, host, port }: DatabaseServer, database: string): string {
  const path = Token.isUnresolved(database) ? database : encodeURIComponent(database)
  return `${engine}://${host}:${Token.isUnresolved(port) ? Token.asString(port) : port}/${path}?sslmode=verify-full`
}

function getEndpoint(database: RdsDatabase): Endpoint {
  try {
    return 'instanceEndpoint' in database ? database.instanceEndpoint : database.clusterEndpoint
  } catch {
    // The getter throws for a cluster that was imported without these attributes.
    throwConfigError(
      'cluster',
      `is ${database.node.path}, which was imported without its endpoint. Add "clusterEndpointAddress" and "port" to its attributes`,
    )
  }
}
