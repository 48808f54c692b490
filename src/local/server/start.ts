import { execFile } from 'node:child_process'
import { chown, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import type { LocalDatabaseServer } from './contract.js'
import { identityFor, temporaryRoot } from './identity.js'
import { spawnOnFreePort, spawnServer } from './server-process.js'
import { endLeftOverServer, ownedBy } from './left-over.js'
import { ENVIRONMENT, failed, lastLine, type ServerCommands, type ServerProgram, type Site } from './program.js'
import { startWatchdog } from './watchdog.js'

export interface ServerOptions {
  /** Keeps the database across restarts; made if missing. Default: a temporary directory, removed by `stop()`. */
  readonly dataDirectory?: string | undefined
  /** TCP port on 127.0.0.1. Default 0: a free one. */
  readonly port?: number | undefined
}

export interface StartedServer extends Pick<LocalDatabaseServer, 'stop' | 'crash' | 'restart'> {
  readonly host: '127.0.0.1'
  readonly port: number
  readonly dataDirectory: string
  /** The id of the server's main process, or of the last one while the server is down. */
  readonly pid: number
}

/**
 * Starts a database server on 127.0.0.1, which ends with this process, however that ends.
 *
 * @throws OutboxError `DatabaseFailed`; the message says what to do.
 */
export async function startServer(program: ServerProgram, options: ServerOptions): Promise<StartedServer> {
  if (process.platform === 'win32') throw failed('the local database needs Linux or macOS, so on Windows run this in WSL')
  const identity = await identityFor(options.dataDirectory)
  const temporary = await mkdtemp(join(await temporaryRoot(identity), ownedBy(process.pid)))
  const dataDirectory = resolve(options.dataDirectory ?? join(temporary, 'data'))
  const site: Site = { dataDirectory, isTemporary: options.dataDirectory === undefined, temporary, identity }
  const watchdog = startWatchdog(site, program)
  const discard = async () => {
    watchdog.dismiss()
    await rm(temporary, { recursive: true, force: true })
  }
  try {
    if (identity !== undefined) await chown(temporary, identity.uid, identity.gid)
    const commands = await program.prepare(site)
    await endLeftOverServer(dataDirectory, program)
    await prepareDataDirectory(site, program, commands)
    const spawnOn = (port: number) => spawnServer(program, site, commands.serve(port), port)
    const fixed = options.port !== undefined && options.port !== 0 ? options.port : undefined
    let server = await (fixed === undefined ? spawnOnFreePort(spawnOn) : spawnOn(fixed))
    const { port } = server
    let stopping: Promise<void> | undefined
    return {
      host: '127.0.0.1',
      port,
      dataDirectory,
      get pid() {
        return server.pid
      },
      stop: () => (stopping ??= server.end().finally(discard)),
      crash: () => server.kill(),
      restart: async () => {
        await server.end()
        server = await spawnOn(port)
      },
    }
  } catch (error) {
    await discard()
    throw error
  }
}

async function prepareDataDirectory(
  { dataDirectory, temporary, identity }: Site,
  program: ServerProgram,
  { initialize: [file = '', ...args] }: ServerCommands,
): Promise<void> {
  await mkdir(dataDirectory, { recursive: true, mode: 0o700 })
  const present = await readdir(dataDirectory)
  if (present.includes(program.mark)) return
  if (present.length > 0) {
    throw failed(`${dataDirectory} is neither empty nor a ${program.name} data directory: name another one`)
  }
  if (identity !== undefined) await chown(dataDirectory, identity.uid, identity.gid)
  try {
    await promisify(execFile)(file, args, { ...identity, cwd: temporary, env: ENVIRONMENT })
  } catch (cause) {
    const { stderr, message } = cause as { readonly stderr?: string; readonly message: string }
    throw failed(`cannot create a database in ${dataDirectory}: ${lastLine(stderr === '' ? message : stderr)}`, cause)
  }
}
