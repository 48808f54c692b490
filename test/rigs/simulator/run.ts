// Runs scenarios in simulated time: `npm run simulate`. See docs/contributing/simulator.md.
import { parseArgs } from 'node:util'
import { startMysql } from '../../../src/local/mysql/server.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { comparedScenarios, exceptions } from './compared.js'
import { crossing, sampleOfCrossing } from './crossing.js'
import { goals } from './goals.js'
import { EARLIER_RELEASE, loadProduct, openLab, type Lab, type Product } from './lab.js'
import { describeRequest, measure } from './measure.js'
import { judge, limitsBeside, type Limits } from './rules.js'
import { parseScenario } from './scenario.js'
import { simulate } from './simulate.js'

const USAGE =
  'npm run simulate -- [--engine postgres|mysql] [--seed 1] [--earlier] [--trace] goals|compared|cross|sample|<scenario>...'

interface Job {
  readonly name: string
  readonly limits?: Limits | undefined
}

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    engine: { type: 'string', default: 'postgres' },
    seed: { type: 'string', default: '1' },
    earlier: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
  },
})
const seed = Number(options.seed)
if (positionals.length === 0 || !Number.isInteger(seed) || !['postgres', 'mysql'].includes(options.engine)) {
  console.error(`Usage: ${USAGE}`)
  process.exit(2)
}
const engine = options.engine as EngineName
const server = engine === 'mysql' ? await startMysql() : await startPostgres()

async function inLab<Result>(product: Product | undefined, work: (lab: Lab) => Promise<Result>): Promise<Result> {
  const lab = await openLab(engine, server.url(engine === 'mysql' ? '' : 'postgres'), product)
  return work(lab).finally(() => lab.database.close())
}

/** The limits of a comparison follow from a run of the earlier release. */
async function comparisons(lab: Lab): Promise<readonly Job[]> {
  const jobs: Job[] = []
  for (const name of comparedScenarios) {
    const scenario = parseScenario(name)
    const earlier = measure(await simulate(lab, scenario, { seed }))
    jobs.push({ name, limits: { ...limitsBeside(earlier, scenario), longestDelay: Infinity, ...exceptions[name] } })
  }
  return jobs
}

async function jobsOf(word: string): Promise<readonly Job[]> {
  if (word === 'goals') return goals.flatMap(({ quick, more, limits }) => [quick, ...more].map((name) => ({ name, limits })))
  if (word === 'compared') return inLab(await loadProduct(EARLIER_RELEASE), comparisons)
  if (word === 'cross') return crossing().map((name) => ({ name }))
  return (word === 'sample' ? sampleOfCrossing(seed, 50) : [word]).map((name) => ({ name }))
}

async function runJobs(lab: Lab, jobs: readonly Job[]): Promise<void> {
  let failed = 0
  for (const { name, limits } of jobs) {
    const { run, figures, problems } = await judge(lab, parseScenario(name), seed, limits)
    if (options.trace) console.log(run.destination.requests.map(describeRequest).join('\n'))
    const shown = Object.entries(figures).flatMap(([figure, value]) => (value === 0 ? [] : [`${figure}=${value}`]))
    console.log([`${name} ${shown.join(' ')}`, ...problems].join('\n  FAILED: '))
    if (problems.length > 0) failed += 1
  }
  console.log(`${jobs.length - failed} passed, ${failed} failed on ${engine}, with --seed ${seed}`)
  process.exitCode = failed > 0 ? 1 : 0
}

try {
  const jobs: Job[] = []
  for (const word of positionals) jobs.push(...(await jobsOf(word)))
  await inLab(options.earlier ? await loadProduct(EARLIER_RELEASE) : undefined, (lab) => runJobs(lab, jobs))
} finally {
  await server.stop()
}
