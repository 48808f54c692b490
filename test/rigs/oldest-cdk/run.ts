// Installs the package with the oldest supported CDK. Older CDK versions silently drop unknown props, so the templates
// are compared with the current version's. Requires a package registry.
//   npx tsx test/rigs/oldest-cdk/run.ts
import assert from 'node:assert'
import { copyFile, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { CloudAssembly } from 'aws-cdk-lib/cx-api'
import { OLDEST_CDK } from '../../../lib/shared/cdk-version.js'
import manifest from '../../../package.json' with { type: 'json' }
import type { Step } from '../../../scripts/support/steps.js'
import { openWorkspace } from '../../../scripts/support/workspace.js'

/** The oldest version that the oldest CDK supports. */
const OLDEST_CONSTRUCTS = '10.5.0'
const APP = path.resolve('test/rigs/oldest-cdk/app.ts')

const { directory, run, finish } = await openWorkspace()
const project = path.join(directory, 'project')

interface SynthesizedStack {
  readonly resources: Record<string, { Properties?: object }>
  readonly messages: readonly string[]
}

/** Returns each stack's resources and our messages. The two versions write a dashboard's JSON differently. */
async function synthesize(cwd: string, app: string, name: string): Promise<Map<string, SynthesizedStack>> {
  const outdir = path.join(directory, name)
  await run(cwd, [process.execPath, '--import', import.meta.resolve('tsx'), app], {
    CDK_OUTDIR: outdir,
    CDK_VALIDATION: 'false',
  })
  const stacks = new CloudAssembly(outdir).stacks.map(({ id, template, messages }): [string, SynthesizedStack] => {
    const text = JSON.stringify(template, (key, value: unknown) => (key === 'DashboardBody' ? undefined : value))
    const outboxMessages = messages.filter((message) => /\/(Outbox|From|User)/.test(message.id))
    const { Resources } = JSON.parse(text) as { Resources: SynthesizedStack['resources'] }
    return [
      id,
      {
        resources: Resources,
        messages: outboxMessages.map(({ level, entry }) => `${level}: ${entry.data as string}`).sort(),
      },
    ]
  })
  return new Map(stacks)
}

let oldest = new Map<string, SynthesizedStack>()

const steps: readonly Step[] = [
  {
    name: `the package installs with aws-cdk-lib ${OLDEST_CDK}`,
    onFailure: 'ends-the-run',
    async check() {
      await run('.', ['npm', 'pack', '--pack-destination', directory])
      const tarball = (await readdir(directory)).find((file) => file.endsWith('.tgz')) ?? ''

      await mkdir(project)
      await writeFile(path.join(project, 'package.json'), '{ "private": true, "type": "module" }')
      await copyFile(APP, path.join(project, 'app.ts'))

      const peers = [`aws-cdk-lib@${OLDEST_CDK}`, `constructs@${OLDEST_CONSTRUCTS}`]
      const types = `@types/node@${manifest.devDependencies['@types/node']}`
      await run(project, [
        'npm',
        'install',
        '--no-audit',
        '--no-fund',
        '--prefer-offline',
        ...peers,
        types,
        `../${tarball}`,
      ])

      const installed = JSON.parse(
        await readFile(path.join(project, 'node_modules/aws-cdk-lib/package.json'), 'utf8'),
      ) as typeof manifest
      assert.equal(installed.version, OLDEST_CDK)
      return peers.join(', ')
    },
  },
  {
    name: 'an app type-checks without skipLibCheck',
    async check() {
      const compilerOptions = { module: 'nodenext', target: 'es2022', strict: true, noEmit: true, types: ['node'] }
      await writeFile(path.join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['app.ts'] }))
      await run(project, [process.execPath, path.resolve('node_modules/typescript-7/bin/tsc')])
      return 'no errors'
    },
  },
  {
    name: 'each profile and connection type synthesizes the same resources and messages as with the current CDK',
    async check() {
      oldest = await synthesize(project, 'app.ts', 'oldest')
      const current = await synthesize('.', APP, 'current')

      assert.deepEqual([...oldest.keys()].sort(), [...current.keys()].sort())
      for (const [id, { resources, messages }] of current) {
        const oldestStack = oldest.get(id)
        assert.deepStrictEqual({ [id]: oldestStack?.messages }, { [id]: messages })
        for (const name of Object.keys({ ...resources, ...oldestStack?.resources })) {
          assert.deepStrictEqual(
            { [id]: { [name]: oldestStack?.resources[name] } },
            { [id]: { [name]: resources[name] } },
          )
        }
      }
      return `${current.size} stacks`
    },
  },
  {
    name: 'an app that encrypts every queue and topic as recommended synthesizes without warnings',
    check() {
      for (const keyLocation of ['same', 'earlier']) {
        assert.deepStrictEqual(oldest.get(`key-in-${keyLocation}-stack`)?.messages, [])
      }
      return Promise.resolve('with the key in the same stack, and in an earlier one')
    },
  },
  {
    name: 'an app that acknowledges its refusals gets only its other warnings',
    check() {
      const messages = oldest.get('mistakes')?.messages.join('\n') ?? ''
      const ids = messages.match(/(?<=\[ack: aurora-outbox-relay:)[^\]]+/g) ?? []
      assert.deepStrictEqual([...new Set(ids)], ['visibilityTimeoutTooShort'])
      return Promise.resolve('visibilityTimeoutTooShort')
    },
  },
]

await finish('oldest-cdk', steps)
