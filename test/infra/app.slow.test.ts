import { spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Template } from 'aws-cdk-lib/assertions'
import { afterAll, describe, expect, it } from 'vitest'
import { OutboxRelayStack } from '../../lib/stack/outbox-relay-stack.js'
import { parseStackConfig } from '../../src/config/file/parse.js'
import { exampleConfig, temporaryApp } from './synthesis.js'

/** If `OUTBOX_SYNTH` is set, keep the output in that folder so that .ci/run can run more checks on it. */
const retainedFolder = process.env['OUTBOX_SYNTH']
const folder = retainedFolder ?? mkdtempSync(path.join(tmpdir(), 'outbox-app-'))
afterAll(() => {
  if (retainedFolder === undefined) {
    rmSync(folder, { recursive: true, force: true })
  }
})

/** An environment without credentials, a region, an AWS profile or network access. */
const offline = {
  PATH: process.env.PATH,
  HOME: folder,
  HTTP_PROXY: 'http://127.0.0.1:9',
  HTTPS_PROXY: 'http://127.0.0.1:9',
  AWS_EC2_METADATA_DISABLED: 'true',
}

interface Run {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

function run(command: string, args: readonly string[], environment: NodeJS.ProcessEnv = offline): Promise<Run> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { env: environment, stdio: ['ignore', 'pipe', 'pipe'] })
    const output = { stdout: '', stderr: '' }
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream].setEncoding('utf8')
      child[stream].on('data', (text: string) => (output[stream] += text))
    }
    child.on('error', reject)
    child.on('close', (code) => resolve({ code, ...output }))
  })
}

function synth(outdir: string, ...extraArgs: readonly string[]): Promise<Run> {
  return run(process.execPath, [
    'node_modules/aws-cdk/bin/cdk',
    'synth',
    '--quiet',
    '--output',
    path.join(folder, outdir),
    ...extraArgs,
  ])
}

/** The CDK CLI adds asset and construct paths as informational metadata. */
const withoutMetadata = (template: unknown): unknown =>
  JSON.parse(JSON.stringify(template, (key, value: unknown) => (key === 'Metadata' ? undefined : value)))

/** Returns the violations that the CDK's built-in rules found in the templates. */
function readViolations(outdir: string): readonly unknown[] {
  const report = JSON.parse(readFileSync(path.join(folder, outdir, 'validation-report.json'), 'utf8')) as {
    readonly pluginReports: readonly { readonly pluginName: string; readonly violations: readonly unknown[] }[]
  }
  return report.pluginReports.flatMap(({ violations: found }) => found)
}

/** Runs the app with the environment variables that the CDK CLI would set. */
const runApp = (context: Readonly<Record<string, unknown>>, environment: NodeJS.ProcessEnv = {}) =>
  run(process.execPath, ['--import', 'tsx', 'bin/app.ts'], {
    ...offline,
    ...environment,
    CDK_OUTDIR: path.join(folder, 'app'),
    CDK_CONTEXT_JSON: JSON.stringify(context),
  })

const examples = readdirSync('examples/config')

describe('npx cdk synth', () => {
  it.each(examples)(
    'synthesizes a valid template from examples/config/%s offline and without credentials',
    { timeout: 300_000 },
    async (name) => {
      const file = path.join('examples/config', name)
      // cdk.json specifies existing-cluster.json, so that file doesn't need an argument.
      const { code, stderr } = await synth(name, ...(name === 'existing-cluster.json' ? [] : ['-c', `config=${file}`]))
      expect(code, stderr).toBe(0)
      expect(stderr).not.toMatch(/\bwarning\b|error/i)
      expect(readViolations(name)).toEqual([])

      const config = parseStackConfig(JSON.parse(readFileSync(file, 'utf8')))
      expect(stderr.includes('placeholder ARNs')).toBe(config.cluster.create === undefined)

      const id = `outbox-relay-${config.installation}`
      const template = readFileSync(path.join(folder, name, `${id}.template.json`), 'utf8')
      // A new cluster uses the CLI's region, which defaults to us-east-1 without credentials or a configured region.
      const env = config.cluster.create === undefined ? {} : { env: { region: 'us-east-1' } }
      const expectedTemplate = Template.fromStack(new OutboxRelayStack(temporaryApp(), id, { config, ...env }))
      expect(withoutMetadata(JSON.parse(template))).toEqual(withoutMetadata(expectedTemplate.toJSON()))

      const manifest = readFileSync(path.join(folder, name, 'manifest.json'), 'utf8')
      expect(JSON.parse(manifest)).not.toHaveProperty('missing')
    },
  )

  it(
    'passes --strict with the on-demand profile and notes that services must invoke the relay',
    { timeout: 300_000 },
    async () => {
      const file = path.join(folder, 'on-demand.json')
      const cluster = { create: { engineVersion: '17.7', minCapacity: 0 }, database: 'shop' }
      const destinations = { work: { type: 'sqs', create: {} } }
      writeFileSync(file, JSON.stringify({ installation: 'shop', profile: 'on-demand', cluster, destinations }))

      const { code, stderr } = await synth('on-demand', '--strict', '-c', `config=${file}`)

      expect(code, stderr).toBe(0)
      expect(stderr).toContain('each service must invoke the relay')
    },
  )
})

describe('the CDK app', { timeout: 300_000 }, () => {
  it('suggests -c config=FILE on stderr if the configuration has placeholder ARNs', async () => {
    const { code, stderr } = await runApp({ config: 'examples/config/existing-cluster.json' })

    expect(code).toBe(0)
    expect(stderr).toMatch(/-c config=FILE[^]*trial-lts\.json/)
  })

  it('names the stack after the installation', async () => {
    const file = path.join(folder, 'other.json')
    writeFileSync(file, JSON.stringify({ ...exampleConfig(), installation: 'other_shop' }))

    expect(await runApp({ config: file })).toMatchObject({ code: 0 })
    expect(readdirSync(path.join(folder, 'app'))).toContain('outbox-relay-other-shop.template.json')
  })

  it("uses the credentials' account and region only if the cluster is new", async () => {
    const synthesizeEnvironment = async (config: unknown, installation: string): Promise<unknown> => {
      const credentials = { CDK_DEFAULT_ACCOUNT: '444455556666', CDK_DEFAULT_REGION: 'eu-west-1' }
      expect(await runApp({ config }, credentials)).toMatchObject({ code: 0 })

      const manifest = JSON.parse(readFileSync(path.join(folder, 'app', 'manifest.json'), 'utf8')) as {
        readonly artifacts: Readonly<Record<string, { readonly environment?: unknown }>>
      }
      return manifest.artifacts[`outbox-relay-${installation}`]?.environment
    }

    expect(await synthesizeEnvironment('examples/config/minimal.json', 'shop')).toBe('aws://444455556666/eu-west-1')
    expect(await synthesizeEnvironment('examples/config/existing-cluster.json', 'orders')).toBe(
      'aws://111122223333/eu-central-1',
    )
  })
})

describe('the CDK app with an invalid configuration', { timeout: 300_000 }, () => {
  const buildErrorResult = (reason: string) => ({ code: 1, stdout: '', stderr: `Configuration error: ${reason}\n` })

  it('exits with 1 and a one-line error if the profile is unknown', async () => {
    expect(await runApp({ config: { ...exampleConfig(), profile: 'fast' } })).toEqual(
      buildErrorResult('profile must be one of "continuous", "drain", "on-demand". Received: "fast"'),
    )
  })

  it('exits with 1 and a one-line error if -c config is not set', async () => {
    expect(await runApp({})).toEqual(
      buildErrorResult('config is not set. Specify a configuration file: npx --no-install cdk synth -c config=FILE'),
    )
  })

  it('exits with 1 and a one-line error if the file does not exist', async () => {
    expect(await runApp({ config: 'nowhere.json' })).toEqual(
      buildErrorResult('nowhere.json: the file cannot be read (ENOENT)'),
    )
  })

  it('exits with 1 and a one-line error if the file is not valid JSON', async () => {
    const file = path.join(folder, 'broken.json')
    writeFileSync(file, '{ "installation": ')
    const { code, stderr } = await runApp({ config: file })

    expect(code).toBe(1)
    expect(stderr).toMatch(/^Configuration error: \S*broken\.json:1:19: the file is not valid JSON \(.*\)\n$/)
  })
})
