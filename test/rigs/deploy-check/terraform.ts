import assert from 'node:assert'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { tail } from '../../../scripts/support/failure.js'
import { mustSucceed } from '../../../scripts/support/program.js'
import { REGION } from '../../../src/local/protocol/service-call.js'
import { MODULE_SOURCE, openWorkspace } from '../../terraform/support/workspace.js'
import type { Site } from './site.js'

/** A root module with an `orders` queue and one instance of the outbox module. */
export interface Terraform {
  /** Applies the module with these overrides and returns the summary. The default destination is the queue. */
  apply(changes?: object): Promise<string>
  /** Throws unless the apply fails with this reason. */
  applyFails(changes: object, reason: string): Promise<void>
  /** Throws unless the plan is empty. */
  planIsEmpty(): Promise<string>
  destroy(): Promise<void>
  state(): Promise<string>
  /** Returns the ARN of each database user's secret. */
  secretArns(): Promise<Readonly<Record<string, string>>>
}

/** The queue's ARN is unknown when the first apply is planned. */
export const ordersQueue = { type: 'sqs', queueArn: '${aws_sqs_queue.orders.arn}' }

export async function openTerraform({ cluster, endpoint, ...site }: Site, signal: AbortSignal): Promise<Terraform> {
  const directory = path.join(site.directory, 'terraform')
  const workspace = await openWorkspace({ directory, endpoint, region: REGION, signal })
  const state = (): Promise<string> => readFile(path.join(directory, 'terraform.tfstate'), 'utf8')

  async function apply(changes: object): ReturnType<typeof workspace.run> {
    const outbox = {
      source: MODULE_SOURCE,
      installation: 'orders',
      cluster_arn: cluster.clusterArn,
      master_secret_arn: cluster.secretArn,
      database: cluster.database,
      destinations: { orders: ordersQueue },
      tags: { team: 'shop' },
      ...changes,
    }
    await workspace.write('main.tf.json', {
      resource: { aws_sqs_queue: { orders: { name: 'orders' } } },
      module: { outbox },
      output: { secrets: { value: '${module.outbox.user_secret_arns}' } },
    })
    mustSucceed(await workspace.run('get'))
    return workspace.run('apply', '-auto-approve')
  }

  return {
    state,
    async apply(changes = {}) {
      const { code, output } = await apply(changes)
      assert(code === 0, tail(output, 60))
      return /Resources: .+/.exec(output)?.[0] ?? ''
    },
    async applyFails(changes, reason) {
      const { code, output } = await apply(changes)
      assert(code !== 0, 'the apply succeeded')
      assert(output.replaceAll(/\s+/g, ' ').includes(reason), `the apply does not give the reason: ${tail(output, 30)}`)
    },
    async planIsEmpty() {
      const { code, output } = await workspace.run('plan', '-detailed-exitcode')
      assert(code === 0, output.replaceAll(/^.*(Refreshing state|Reading\.\.\.|Read complete).*\n/gm, ''))
      return 'no changes'
    },
    async destroy() {
      // The provider removes a rotation using CancelRotateSecret, which MiniStack doesn't support. The secrets are
      // still destroyed.
      mustSucceed(await workspace.run('state', 'rm', 'module.outbox.aws_secretsmanager_secret_rotation.user'))
      mustSucceed(await workspace.run('destroy', '-auto-approve'))
    },
    async secretArns() {
      return (JSON.parse(await state()) as { outputs: { secrets: { value: Record<string, string> } } }).outputs.secrets
        .value
    },
  }
}
