import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import type { PartialConfig } from '../../../src/config/file/parse.js'
import { buildLambdaEnvironment } from '../../../src/local/lambda/environment.js'
import { resolveBuiltFile } from '../../../src/local/lambda/package-root.js'
import { INSTALLATION } from '../../../src/local/setup/database.js'
import { shiftedClock, type Fleet } from './fleet.js'

export interface ProcessFleetOptions {
  /** The local stack's endpoint for AWS services. */
  readonly endpoint: string
  readonly databaseUrl: string
  readonly config: PartialConfig
  /** There is one relay for each entry. */
  readonly clockShiftsMs: readonly number[]
  readonly log: (line: string) => void
}

/** After this time a supervisor kills a process that fails its liveness probe. */
const livenessMs = 20_000
/** `outbox run` outlives its parent. With this module it exits when its stdin closes, however the rig ends. */
const exitWithRig = 'data:text/javascript,process.stdin.on("close",()=>process.exit(1)).resume().unref()'

/** Runs `outbox run` with direct connections and restarts processes that exit, like ECS or Kubernetes. */
export class ProcessFleet implements Fleet {
  /** Describes each process that exited unexpectedly. */
  readonly crashes: string[] = []
  readonly #alive = new Set<ChildProcess>()
  readonly #signalled = new WeakSet<ChildProcess>()
  #current: ChildProcess[] = []

  private constructor(
    private readonly options: ProcessFleetOptions,
    private readonly configFile: string,
  ) {}

  /** Writes the configuration file. No process runs before `start`. */
  static async create(options: ProcessFleetOptions, tools: RunTools): Promise<ProcessFleet> {
    const directory = await mkdtemp(join(tmpdir(), 'outbox-chaos-'))
    tools.atEnd(() => rm(directory, { recursive: true, force: true }))
    const configFile = join(directory, 'outbox.json')
    await writeFile(configFile, JSON.stringify({ ...options.config, installation: INSTALLATION }))

    const fleet = new ProcessFleet(options, configFile)
    tools.atEnd(() => fleet.stop())
    return fleet
  }

  /** Installs the outbox using the fleet's configuration. A local stack doesn't need this. */
  async migrate(ownerUrl: string): Promise<void> {
    const env = { ...buildLambdaEnvironment('migrate', this.options.endpoint), OUTBOX_DATABASE_URL: ownerUrl }
    await promisify(execFile)(
      process.execPath,
      [resolveBuiltFile('esm', 'bin', 'outbox.js'), 'migrate', '--config', this.configFile],
      {
        env,
      },
    )
  }

  start(): void {
    this.#current = this.options.clockShiftsMs.map((_, relay) => this.#spawn(relay))
  }

  async stop(): Promise<void> {
    this.#current = []
    await this.killAll()
  }

  deploy(): void {
    for (const child of this.#current) {
      this.#terminate(child, 'SIGTERM')
    }
    this.start()
  }

  async killAll(): Promise<number> {
    const children = [...this.#alive]
    for (const child of children) {
      this.#terminate(child, 'SIGKILL')
    }
    await Promise.all(children.map((child) => once(child, 'close')))
    return children.length
  }

  kill(relay: number): boolean {
    const child = this.#current[relay]
    return child !== undefined && this.#terminate(child, 'SIGKILL')
  }

  freeze(relay: number, ms: number | null): boolean {
    const child = this.#current[relay]
    if (child === undefined) {
      return false
    }
    setTimeout(
      () => (ms === null ? this.#terminate(child, 'SIGKILL') : child.kill('SIGCONT')),
      ms ?? livenessMs,
    ).unref()
    return child.kill('SIGSTOP')
  }

  #terminate(child: ChildProcess, signal: 'SIGKILL' | 'SIGTERM'): boolean {
    this.#signalled.add(child)
    return child.kill(signal)
  }

  #spawn(relay: number): ChildProcess {
    const { endpoint, databaseUrl, clockShiftsMs, log } = this.options
    const name = `process-${relay + 1}`
    const awsVariables = Object.entries(buildLambdaEnvironment(name, endpoint)).filter(
      ([variable]) => !/LAMBDA|EXECUTION|HANDLER/.test(variable),
    )
    const env = {
      ...Object.fromEntries(awsVariables),
      ...shiftedClock(clockShiftsMs[relay] ?? 0),
      OUTBOX_DATABASE_URL: databaseUrl,
    }

    const command = [resolveBuiltFile('esm', 'bin', 'outbox.js'), 'run', '--config', this.configFile, '--port', '0']
    const child = spawn(process.execPath, ['--import', exitWithRig, ...command], { env })
    let lastLine = ''
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => log(`${name} ${(lastLine = line)}`))
    }

    this.#alive.add(child)
    child.once('close', (code, signal) => {
      this.#alive.delete(child)
      if (!this.#signalled.has(child)) {
        this.crashes.push(`${name} ended by itself with ${code ?? signal}: ${lastLine}`)
      }
      if (this.#current[relay] === child) {
        this.#current[relay] = this.#spawn(relay)
      }
    })
    return child
  }
}
