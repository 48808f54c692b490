// `npm run data-api-check` times a cluster's calls and replays facts.json in a temporary schema. It prints each
// unexpected response and exits with 1 if the product relies on that fact, or with 2 if it couldn't finish.
import { randomBytes } from 'node:crypto'
import { parseArgs } from 'node:util'
import { openDataApi } from '../../src/db/data-api/database.js'
import { detectEngineName } from '../../src/store/shared/engine-name.js'
import { formatDifference, formatOtherDifferences, toDifference, type Difference } from './differences.js'
import { getReplayableFacts } from './facts.js'
import { printLatencies } from './latency.js'
import { hasRequiredSecrets, replay } from './replay.js'

function readTarget() {
  const option = { type: 'string' } as const
  const options = { 'cluster-arn': option, 'secret-arn': option, 'other-secret-arn': option, database: option }
  const { values } = parseArgs({ options })
  const requireOption = (flag: keyof typeof values): string => {
    const variable = `OUTBOX_${flag.toUpperCase().replace('-', '_')}`
    const value = values[flag] ?? process.env[variable] ?? ''
    if (value === '') {
      throw new Error(`give --${flag}, or set ${variable}`)
    }
    return value
  }

  const resourceArn = requireOption('cluster-arn')
  const region = /^arn:[\w-]+:rds:([\w-]+):\d+:cluster:/.exec(resourceArn)?.[1]
  if (region === undefined) {
    throw new Error(`--cluster-arn is "${resourceArn}"; allowed: the ARN of a cluster`)
  }

  const secrets: Record<string, string> = {}
  if (values['other-secret-arn'] !== undefined) {
    secrets['secretWithOtherUser'] = values['other-secret-arn']
  }
  return {
    resourceArn,
    secrets,
    secretArn: requireOption('secret-arn'),
    database: requireOption('database'),
    clientConfig: { region },
  }
}

async function check(): Promise<number> {
  const target = { ...readTarget(), schema: `outbox_facts_${randomBytes(4).toString('hex')}` }
  const database = openDataApi({ ...target, kind: 'data-api', clientOptions: target.clientConfig })
  const run = (sql: string) => database.execute({ sql, repeatable: true })
  // This also waits for a paused cluster to resume.
  const engine = await detectEngineName(database)

  const interruption = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.on(signal, () => interruption.abort(new Error('interrupted')))
  }

  console.log(await database.serverVersion())
  await printLatencies(database, interruption.signal)

  console.log(`Working in the schema ${target.schema}`)
  const selectedFacts = getReplayableFacts(engine).filter((fact) => hasRequiredSecrets(fact, target))
  const otherDifferences: Difference[] = []
  let failureCount = 0

  await run(`CREATE SCHEMA IF NOT EXISTS ${target.schema}`)
  try {
    for (const fact of selectedFacts) {
      interruption.signal.throwIfAborted()
      const mismatch = await replay(fact, target)
      if (mismatch === undefined) {
        continue
      }

      const difference = toDifference(fact, mismatch)
      if (fact.reliedOnBy === undefined) {
        otherDifferences.push(difference)
      } else {
        failureCount++
        console.log(`${formatDifference(difference)}\n  Relied on by: ${fact.reliedOnBy}`)
      }
    }
  } finally {
    await run(`DROP SCHEMA IF EXISTS ${target.schema}${engine === 'postgres' ? ' CASCADE' : ''}`)
    console.log(`Removed the schema ${target.schema}`)
    await database.close()
  }

  const differenceCount = failureCount + otherDifferences.length
  const counts = `${selectedFacts.length - differenceCount} as expected, ${differenceCount} different`
  console.log(`${counts}. Outbox Relay relies on ${failureCount} of the facts that differ.`)
  if (otherDifferences.length > 0) {
    console.log(formatOtherDifferences(otherDifferences))
  }
  return failureCount === 0 ? 0 : 1
}

process.exitCode = await check().catch((error: unknown) => {
  console.error(`data-api-check: ${(error as Error).message}`)
  return 2
})
