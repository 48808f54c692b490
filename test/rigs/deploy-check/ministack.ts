import assert from 'node:assert'
import { existsSync } from 'node:fs'
import path from 'node:path'
import type { CleanUp } from '../../../scripts/support/cleanup.js'
import { tail } from '../../../scripts/support/failure.js'
import { waitFor } from '../../../scripts/support/poll.js'
import { getSanitizedEnvironment, runProgram, startProgram, type Program } from '../../../scripts/support/program.js'

/** The tested version. With IAM enforced, 1.6.4 denies the CDK access to its own asset bucket. */
export const MINISTACK = 'ministack==1.5.33'

/** Returns OUTBOX_MINISTACK if it's set. Otherwise, installs MiniStack in a virtual environment in `directory`. */
export async function findMiniStack(directory: string, signal: AbortSignal): Promise<string> {
  const configuredPath = process.env['OUTBOX_MINISTACK']
  if (configuredPath !== undefined) {
    assert(
      existsSync(configuredPath),
      `OUTBOX_MINISTACK is "${configuredPath}", which does not exist; allowed: the path of an executable`,
    )
    return configuredPath
  }

  const venv = path.join(directory, 'venv')
  const options = { env: getSanitizedEnvironment(), logFile: path.join(directory, 'logs', 'install.log'), signal }
  for (const [command, ...args] of [
    ['python3', '-m', 'venv', venv],
    [path.join(venv, 'bin', 'pip'), 'install', '--quiet', '--disable-pip-version-check', MINISTACK],
  ] as const) {
    const { code, output } = await runProgram(command, args, options)
    if (code !== 0) {
      throw new Error(`${command} ${args.join(' ')} ended with ${code}: ${tail(output)}`)
    }
  }
  return path.join(venv, 'bin', 'ministack')
}

export interface MiniStackOptions {
  readonly executable: string
  readonly directory: string
  readonly port: number
  /** Variables of the server, which its functions inherit. */
  readonly env?: Readonly<Record<string, string>>
  readonly cleanUp: CleanUp
  readonly signal: AbortSignal
}

export interface MiniStack {
  readonly endpoint: string
  readonly program: Program
}

/** Starts MiniStack on 127.0.0.1 and waits until it responds. By default, it would listen on every address. */
export async function startMiniStack(options: MiniStackOptions): Promise<MiniStack> {
  const { executable, directory, port, signal } = options
  const endpoint = `http://127.0.0.1:${port}`
  const program = startProgram(executable, [], {
    env: {
      ...getSanitizedEnvironment(),
      // Stores MiniStack's files, including unpacked functions.
      TMPDIR: directory,
      BIND_HOST: '127.0.0.1',
      GATEWAY_PORT: String(port),
      MINISTACK_HOST: '127.0.0.1',
      // Disable two services that listen on fixed ports on every address.
      IOT_MTLS_ENABLED: '0',
      SFTP_ENABLED: '0',
      // Prevent MiniStack from treating unrelated containers as its own.
      DOCKER_HOST: 'unix:///nonexistent',
      LAMBDA_EXECUTOR: 'local',
      ...options.env,
    },
    cwd: directory,
    logFile: path.join(directory, 'logs', 'ministack.log'),
  })
  options.cleanUp.add(() => program.stop())

  await waitFor('MiniStack answers', { seconds: 60, signal }, async () => {
    if (!program.isRunning()) {
      throw new Error(`MiniStack ended: ${tail(program.output())}`)
    }
    const health = await fetch(`${endpoint}/_ministack/health`, { signal: AbortSignal.timeout(2000) }).catch(
      () => undefined,
    )
    return health?.ok
  })
  return { endpoint, program }
}
