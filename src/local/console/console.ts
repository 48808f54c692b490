import type { ConsoleContext } from '../../console/handlers.js'
import { parseDatabaseUrl } from '../../db/direct/url.js'
import { superuser } from '../mysql/server.js'
import { LOCAL_CLIENT, toDatabaseOptions } from '../shared/database-options.js'
import type { ServiceRequest, ServiceResponse } from '../shared/service.js'
import type { LocalStackDescription } from '../setup/contract.js'
import { consolePath } from './path.js'

export interface LocalConsole {
  handle(request: ServiceRequest): Promise<ServiceResponse>
  stop(): Promise<void>
}

/**
 * Serves the equivalent of `outbox console --write` for the stack's outbox to anyone on this machine. It loads on the
 * first request because most tests never open it.
 */
export function createLocalConsole(
  stack: LocalStackDescription,
  afterChange?: ConsoleContext['afterChange'],
): LocalConsole {
  let loading: Promise<LocalConsole> | undefined
  return {
    async handle(request) {
      loading ??= loadConsole(stack, afterChange)
      return (await loading).handle(request)
    },
    async stop() {
      // A failure to load was reported to the request, and mustn't prevent the rest of the stack from stopping.
      const loadedConsole = await loading?.catch(() => undefined)
      await loadedConsole?.stop()
    },
  }
}

async function loadConsole(
  stack: LocalStackDescription,
  afterChange: ConsoleContext['afterChange'],
): Promise<LocalConsole> {
  const { serveConsole } = await import('../../console/router.js')
  const { openDatabase } = await import('../../db/open-database.js')

  const { database: databaseName, schema } = stack
  // The page's commands use the URL because the ARNs mean nothing without the stack's endpoint.
  const connection = { url: toPrintableUrl(stack.databaseUrl) }
  const database = openDatabase(toDatabaseOptions(stack))

  // Use the same identity that the local STS reports for CLI commands.
  const actor = 'arn:aws:iam::000000000000:user/local'
  const sqs = { ...LOCAL_CLIENT, endpoint: stack.endpoint, region: stack.region }
  const outbox: ConsoleContext = { database, sqs, databaseName, schema, connection, actor, mayWrite: true, afterChange }

  return {
    handle: (request) =>
      request.path.startsWith(consolePath)
        ? serveConsole(outbox, null, { ...request, path: request.path.slice(consolePath.length - 1) })
        : Promise.resolve({ status: 308, headers: { location: consolePath }, body: '' }),
    stop: () => database.close(),
  }
}

/** Keeps the fixed password of the stack's own MySQL server so that commands work, and removes any other. */
export function toPrintableUrl(databaseUrl: string): string {
  const { password, withoutPassword } = parseDatabaseUrl(databaseUrl)
  return password() === superuser.password ? databaseUrl : withoutPassword
}
