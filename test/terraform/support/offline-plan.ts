// Runs plans with the real AWS provider but no account. A stub server responds only to GetCallerIdentity.
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { listenLocally } from '../../../scripts/support/ports.js'
import { mustSucceed } from '../../../scripts/support/program.js'
import { ACCOUNT, buildTestArn, REGION } from './names.js'
import { openWorkspace, type Workspace } from './workspace.js'

/** A resource in a plan. Attributes that aren't known yet are omitted. */
export interface PlannedResource {
  readonly module: string
  readonly type: string
  readonly name: string
  readonly index: string | number | undefined
  // oxlint-disable-next-line typescript/no-explicit-any -- the provider's schema describes them
  readonly values: Readonly<Record<string, any>>
  readonly provider_name: string
  readonly schema_version: number
}

export interface OfflineWorkspace extends Workspace {
  close(): Promise<void>
}

const IDENTITY =
  `<GetCallerIdentityResponse><GetCallerIdentityResult><Account>${ACCOUNT}</Account><UserId>test</UserId>` +
  `<Arn>arn:aws:iam::${ACCOUNT}:user/test</Arn></GetCallerIdentityResult></GetCallerIdentityResponse>`

export async function openOfflineWorkspace(): Promise<OfflineWorkspace> {
  const server = createServer((request, response) => {
    void text(request).then((body) =>
      body.includes('Action=GetCallerIdentity') ? response.end(IDENTITY) : response.writeHead(400).end(),
    )
  })
  const port = await listenLocally(server)

  const directory = await mkdtemp(path.join(tmpdir(), 'outbox-terraform-'))
  const endpoint = `http://127.0.0.1:${port}`
  const stop = new AbortController()
  return {
    ...(await openWorkspace({ directory, endpoint, region: REGION, signal: stop.signal })),
    async close() {
      stop.abort()
      server.close()
      await rm(directory, { recursive: true, force: true })
    },
  }
}

/** Returns the resources of all module calls. */
export async function plan(workspace: Workspace): Promise<readonly PlannedResource[]> {
  mustSucceed(await workspace.run('get'))
  const result = await workspace.run('plan', '-refresh=false', '-out=plan')
  if (result.code !== 0) {
    throw new Error(result.output.slice(result.output.indexOf('Error:')).slice(0, 6000))
  }

  const { output } = await workspace.run('show', '-json', 'plan')
  const { planned_values } = JSON.parse(output) as {
    planned_values: {
      root_module: { child_modules: { address: string; resources: (PlannedResource & { mode: string })[] }[] }
    }
  }
  return planned_values.root_module.child_modules.flatMap(({ address, resources }) =>
    resources.filter(({ mode }) => mode === 'managed').map((resource) => ({ ...resource, module: address })),
  )
}

/** The attributes that AWS would generate for resources that other resources reference. */
const computedAttributes: Readonly<Record<string, (resource: PlannedResource) => Readonly<Record<string, string>>>> = {
  aws_cloudwatch_log_group: ({ values }) => ({ arn: buildTestArn('logs', `log-group:${values.name}`) }),
  aws_iam_role: ({ name, index }) => ({
    name: `${name}-${index}`,
    arn: `arn:aws:iam::${ACCOUNT}:role/${name}-${index}`,
  }),
  aws_lambda_function: ({ values }) => ({ arn: buildTestArn('lambda', `function:${values.function_name}`) }),
  aws_secretsmanager_secret: ({ name, index }) => ({
    arn: buildTestArn('secretsmanager', `secret:${name}-${index}-a1B2c3`),
  }),
  aws_security_group: () => ({ id: 'sg-functions' }),
  aws_sns_topic: ({ values }) => ({ arn: buildTestArn('sns', values.name as string) }),
  aws_sqs_queue: ({ values }) => ({
    arn: buildTestArn('sqs', values.name as string),
    url: `https://example.com/${values.name}`,
  }),
}

/** Writes state for those resources so that all policies and environments are known in the next plan. */
export async function pretendCreated(
  workspace: Workspace,
  plannedResources: readonly PlannedResource[],
): Promise<void> {
  const resources = new Map<string, { instances: object[] }>()
  for (const resource of plannedResources) {
    const { module, type, name, index, values, provider_name, schema_version } = resource
    const generatedValues = computedAttributes[type]?.(resource)
    if (generatedValues === undefined) {
      continue
    }

    const address = `${module}.${type}.${name}`
    const entry = resources.get(address) ?? {
      module,
      mode: 'managed',
      type,
      name,
      provider: `provider["${provider_name}"]`,
      instances: [] as object[],
    }
    entry.instances.push({
      index_key: index,
      schema_version,
      attributes: { ...values, id: generatedValues.arn, ...generatedValues },
    })
    resources.set(address, entry)
  }

  await workspace.write('terraform.tfstate', {
    version: 4,
    serial: 1,
    lineage: 'test',
    resources: [...resources.values()],
  })
}
