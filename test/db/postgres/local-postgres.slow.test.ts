import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { chown, cp, mkdir, mkdtemp, readdir, stat, writeFile } from 'node:fs/promises'
import { once } from 'node:events'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import pg from 'pg'
import { afterEach, describe, expect, it } from 'vitest'
import { locateInstalledBinaries, prepareBinaries } from '../../../src/local/postgres/binaries.js'
import { isAlive } from '../../../src/local/server/processes.js'
import { startPostgres, type LocalPostgres } from '../../../src/local/postgres/server.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'

const run = promisify(execFile)
const isRoot = process.getuid?.() === 0
const NOBODY = 65_534
const scratch = createSuiteFolder()

const started: LocalPostgres[] = []
const start = async (options?: Parameters<typeof startPostgres>[0]) => {
  const postgres = await startPostgres(options)
  started.push(postgres)
  return postgres
}
afterEach(async () => {
  await Promise.all(started.splice(0).map((postgres) => postgres.stop()))
})

async function query(url: string, sql: string): Promise<Record<string, unknown>[]> {
  const client = new pg.Client({ connectionString: url })
  client.on('error', () => undefined)
  await client.connect()
  try {
    return (await client.query<Record<string, unknown>>(sql)).rows
  } finally {
    await client.end()
  }
}

/** Returns whether other users can access this folder and all its parents. */
async function canOthersRead(folder: string): Promise<boolean> {
  if (((await stat(folder)).mode & 0o005) !== 0o005) {
    return false
  }
  return dirname(folder) === folder || canOthersRead(dirname(folder))
}

// If root installed Node.js using npx or nvm, it's in root's home directory.
const isReadableByOthers = (await canOthersRead(process.cwd())) && (await canOthersRead(dirname(process.execPath)))

const exists = (path: string) =>
  stat(path).then(
    () => true,
    () => false,
  )

const isListening = (port: number) =>
  new Promise<boolean>((done) => {
    const socket = connect(port, '127.0.0.1')
    socket.once('connect', () => done(true)).once('error', () => done(false))
    socket.once('connect', () => socket.destroy())
  })

describe('local PostgreSQL without the dataDirectory option', () => {
  it('listens only on 127.0.0.1 and uses UTF-8, UTC and the C locale', async () => {
    const postgres = await start()
    const sql = `SELECT current_setting('server_encoding') AS encoding, (SELECT datcollate FROM pg_database WHERE datname = 'postgres') AS collation, current_setting('TimeZone') AS zone,
      current_setting('listen_addresses') AS addresses, current_setting('unix_socket_directories') AS sockets, current_setting('port') AS port`

    expect(await query(postgres.url(), sql)).toEqual([
      {
        encoding: 'UTF8',
        collation: 'C',
        zone: 'UTC',
        addresses: '127.0.0.1',
        sockets: '',
        port: String(postgres.port),
      },
    ])
  })

  it('releases its files, process and port when stopped, even after a crash', async () => {
    for (const shouldCrash of [false, true]) {
      const postgres = await startPostgres()
      const { dataDirectory, port, pid } = postgres
      if (shouldCrash) {
        await postgres.crash()
      }
      await postgres.stop()
      await postgres.stop()

      expect([await exists(join(dataDirectory, '..')), await isAlive(pid), await isListening(port)]).toEqual([
        false,
        false,
        false,
      ])
    }
  })

  it('can start concurrently with another server', async () => {
    const [first, second] = await Promise.all([start(), start()])
    expect(first.port).not.toBe(second.port)
    expect(await query(second.url(), 'SELECT 1 AS one')).toEqual([{ one: 1 }])
  })

  it('recovers committed data on the same port after a crash drops its connections', async () => {
    const postgres = await start()
    await query(postgres.url(), 'CREATE TABLE kept AS SELECT 1 AS n')
    const client = new pg.Client({ connectionString: postgres.url() })
    const broken = once(client, 'error')
    await client.connect()
    const pid = postgres.pid

    await postgres.crash()
    await broken
    expect(await isListening(postgres.port)).toBe(false)

    await postgres.restart()
    expect(postgres.pid).not.toBe(pid)
    expect(await query(postgres.url(), 'SELECT n FROM kept')).toEqual([{ n: 1 }])
  })

  it('ignores the PGDATA and PGPORT environment variables', async () => {
    process.env['PGDATA'] = '/nowhere'
    process.env['PGPORT'] = '1'
    try {
      const postgres = await start()
      expect(await query(postgres.url(), 'SELECT 1 AS one')).toEqual([{ one: 1 }])
    } finally {
      delete process.env['PGDATA']
      delete process.env['PGPORT']
    }
  })
})

describe('local PostgreSQL with the dataDirectory option', () => {
  it('keeps its data across restarts with fsync enabled', async () => {
    const dataDirectory = join(scratch, 'kept')
    const first = await start({ dataDirectory })
    await query(first.url(), 'CREATE TABLE kept AS SELECT 1 AS n')
    expect(await query(first.url(), 'SHOW fsync')).toEqual([{ fsync: 'on' }])

    await first.stop()
    const second = await start({ dataDirectory })
    expect(await query(second.url(), 'SELECT n FROM kept')).toEqual([{ n: 1 }])
  })

  it('rejects a directory that is in use but accepts one with a stale PID file', async () => {
    const dataDirectory = join(scratch, 'used')
    const first = await start({ dataDirectory })
    const expectedMessage = `--data: ${dataDirectory} is in use by the local stack in process ${process.pid}: stop that stack first`

    await expect(startPostgres({ dataDirectory })).rejects.toThrow(expectedMessage)
    expect(await query(first.url(), 'SELECT 1 AS one')).toEqual([{ one: 1 }])
    await first.stop()

    // Simulate the PID being reused by another program run by the same user.
    const { uid, gid } = await stat(dataDirectory)
    const other = spawn('sleep', ['60'], { uid, gid })
    try {
      await writeFile(join(dataDirectory, 'postmaster.pid'), `${other.pid}\n${dataDirectory}\n`)
      const second = await start({ dataDirectory })

      expect(await query(second.url(), 'SELECT 1 AS one')).toEqual([{ one: 1 }])
      expect(other.exitCode).toBe(null)
    } finally {
      other.kill()
    }
  })

  it('rejects a directory with unrelated files without modifying it', async () => {
    const dataDirectory = join(scratch, 'other')
    await mkdir(join(dataDirectory, 'mine'), { recursive: true })

    await expect(startPostgres({ dataDirectory })).rejects.toThrow(/is neither empty nor a PostgreSQL data directory/)
    expect(await readdir(dataDirectory)).toEqual(['mine'])
  })

  it('fails to start with a one-line error if its port is in use', async () => {
    const { port } = await start()
    const error = await startPostgres({ port }).then(
      () => undefined,
      (reason: unknown) => reason as Error,
    )
    expect(error?.message).toMatch(new RegExp(`^PostgreSQL did not start on port ${port}: [^\\n]*$`))
  })
})

describe('local PostgreSQL', () => {
  const SCRIPT = `
    import { startPostgres } from './src/local/postgres/server.ts'
    const { dataDirectory, port, pid } = await startPostgres()
    console.log(JSON.stringify({ dataDirectory, port, pid }))
    setInterval(() => {}, 1e6)`
  const children: ChildProcess[] = []
  afterEach(() => {
    for (const child of children.splice(0)) {
      child.kill('SIGKILL')
    }
  })
  const startChild = async (identity: { uid?: number; gid?: number } = {}) => {
    const child = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', SCRIPT], {
      ...identity,
      stdio: ['ignore', 'pipe', 'inherit'],
      // Disable the tsx cache because it would outlive the test.
      env: { ...process.env, TSX_DISABLE_CACHE: '1', HOME: '/' },
    })
    children.push(child)
    const [line] = (await once(createInterface(child.stdout), 'line')) as [string]
    return { child, ...(JSON.parse(line) as { dataDirectory: string; port: number; pid: number }) }
  }
  const isGone = async (dataDirectory: string, port: number, pid: number) =>
    !(await exists(join(dataDirectory, '..'))) && !(await isListening(port)) && !(await isAlive(pid))

  it.each(['SIGKILL', 'SIGINT', 'SIGTERM'] as const)(
    'stops when its parent process is killed by %s',
    { timeout: 60_000 },
    async (signal) => {
      const { child, dataDirectory, port, pid } = await startChild()
      expect(await isListening(port)).toBe(true)

      child.kill(signal)
      await expect.poll(() => isGone(dataDirectory, port, pid)).toBe(true)
    },
  )

  it(
    'stops when its parent process is killed, even if the server is suspended by SIGSTOP',
    { timeout: 60_000 },
    async () => {
      const { child, dataDirectory, port, pid } = await startChild()
      process.kill(pid, 'SIGSTOP')
      child.kill('SIGKILL')

      await expect.poll(() => exists(join(dataDirectory, '..'))).toBe(false)
      await expect.poll(() => isGone(dataDirectory, port, pid)).toBe(true)
    },
  )

  it.runIf(isRoot && isReadableByOthers)(
    'stops when its unprivileged parent process is killed',
    { timeout: 60_000 },
    async () => {
      const { child, dataDirectory, port, pid } = await startChild({ uid: NOBODY, gid: NOBODY })
      expect((await stat(dataDirectory)).uid).toBe(NOBODY)

      child.kill('SIGKILL')
      await expect.poll(() => isGone(dataDirectory, port, pid)).toBe(true)
    },
  )
})

describe("PostgreSQL's binaries", () => {
  const copyWithoutLinks = async (directory: string) => {
    const native = join(directory, 'native')
    const isLink = (path: string) => /\/lib\/lib(icu|pq|ecpg|pgtypes)[^/]*\.so(\.\d+)?$/.test(path)
    await cp(await locateInstalledBinaries(), native, {
      recursive: true,
      filter: (path) => !path.endsWith('.a') && !isLink(path),
    })
    return native
  }
  const readVersion = async (program: string, identity: { uid?: number; gid?: number } = {}) =>
    (await run(program, ['--version'], { ...identity, cwd: '/' })).stdout

  it('run after prepareBinaries restores the symbolic links that npm omits', async () => {
    const native = await copyWithoutLinks(await mkdtemp(join(scratch, 'unlinked-')))
    await expect(readVersion(join(native, 'bin', 'postgres'))).rejects.toThrow(/libicu|shared librar/)

    const { postgres } = await prepareBinaries(native, join(scratch, 'unused'), 'this-user')
    expect(postgres).toBe(join(native, 'bin', 'postgres'))
    expect(await readVersion(postgres)).toMatch(/^postgres \(PostgreSQL\) 17/)
  })

  it.runIf(isRoot)("are copied from a private home directory to where the server's user can read them", async () => {
    const home = await mkdtemp(join(scratch, 'home-'))
    const native = await copyWithoutLinks(home)
    const copies = join(scratch, 'copies')
    await mkdir(copies)
    await chown(copies, NOBODY, NOBODY)
    const { postgres } = await prepareBinaries(native, copies, 'other-user')

    expect(postgres.startsWith(copies)).toBe(true)
    expect(await readVersion(postgres, { uid: NOBODY, gid: NOBODY })).toMatch(/^postgres \(PostgreSQL\) 17/)
  })

  it.runIf(isRoot)("run even if root's temporary directory is private", async () => {
    const before = process.env['TMPDIR']
    process.env['TMPDIR'] = await mkdtemp(join(scratch, 'private-'))
    try {
      const postgres = await start()
      expect(await query(postgres.url(), 'SELECT 1 AS one')).toEqual([{ one: 1 }])
    } finally {
      if (before === undefined) {
        delete process.env['TMPDIR']
      } else {
        process.env['TMPDIR'] = before
      }
    }
  })

  it("cause a PostgresMissing error that names their package if they aren't installed", async () => {
    const architecture = Object.getOwnPropertyDescriptor(process, 'arch')!
    Object.defineProperty(process, 'arch', { ...architecture, value: 'vax' })
    try {
      await expect(startPostgres()).rejects.toMatchObject({
        code: 'PostgresMissing',
        message: expect.stringMatching(/^the local stack requires @embedded-postgres\/\w+-vax, [^\n]*$/) as string,
      })
    } finally {
      Object.defineProperty(process, 'arch', architecture)
    }
  })
})
