import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { getSanitizedEnvironment, runProgram } from '../../../scripts/support/program.js'
import { copyModule } from './module-copy.js'

/** The module source from the guide. Each workspace has a copy of the module there. */
export const MODULE_SOURCE = './node_modules/aurora-outbox-relay/deploy/terraform'

/** A root module in a separate directory. Its provider only calls one loopback address. */
export interface Workspace {
  /** Runs OpenTofu, or the program specified by OUTBOX_TERRAFORM. */
  run(...args: readonly string[]): Promise<{ readonly code: number | null; readonly output: string }>
  write(file: string, content: string | object): Promise<void>
}

export interface WorkspaceOptions {
  readonly directory: string
  readonly endpoint: string
  readonly region: string
  readonly signal: AbortSignal
}

export async function openWorkspace({ directory, endpoint, region, signal }: WorkspaceOptions): Promise<Workspace> {
  const provider = process.env['OUTBOX_AWS_PROVIDER']
  if (provider === undefined || !existsSync(provider)) {
    throw new Error(
      'OUTBOX_AWS_PROVIDER must name the folder of the AWS provider. `.ci/run terraform` installs and sets it',
    )
  }

  await copyModule(path.join(directory, MODULE_SOURCE))

  const write: Workspace['write'] = (file, content) =>
    writeFile(path.join(directory, file), typeof content === 'string' ? content : JSON.stringify(content, undefined, 2))
  // A dev override skips `init`, which avoids the registry and checksumming the large provider for each command.
  await write(
    'cli.tfrc',
    `provider_installation {\n  dev_overrides {\n    "hashicorp/aws" = ${JSON.stringify(provider)}\n  }\n}\n`,
  )
  await write('provider.tf.json', { provider: { aws: { region, skip_metadata_api_check: true } } })

  const env = {
    ...Object.fromEntries(Object.entries(getSanitizedEnvironment()).filter(([name]) => !name.startsWith('TF_'))),
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_CONFIG_FILE: path.join(directory, 'no-config'),
    AWS_SHARED_CREDENTIALS_FILE: path.join(directory, 'no-credentials'),
    CHECKPOINT_DISABLE: '1',
    TF_CLI_CONFIG_FILE: path.join(directory, 'cli.tfrc'),
    TF_CLI_ARGS: '-no-color',
    TF_INPUT: '0',
  }
  const options = { env, cwd: directory, logFile: path.join(directory, 'terraform.log'), signal }
  return { write, run: (...args) => runProgram(process.env['OUTBOX_TERRAFORM'] ?? 'tofu', args, options) }
}
