// `npm run bench` runs the suites in suites/. docs/reference/performance.md has the method and the current figures.
import { readdirSync, writeFileSync } from 'node:fs'
import { cpus, loadavg } from 'node:os'
import { Argument, Command, InvalidArgumentError } from 'commander'
import { withTools } from '../scripts/support/cleanup.js'
import { getFailureMessage } from '../scripts/support/failure.js'
import { recordResults, type Result } from '../scripts/support/results.js'
import { renderChart } from './support/chart.js'
import { formatResultsTable, checkGuarantees, type SuiteResult } from './support/report.js'
import type { Suite } from './support/suite.js'

interface Options {
  readonly scale: number
  readonly rounds: number
  readonly json?: string
  readonly chart?: string
  readonly against?: string
  readonly match?: RegExp
  readonly cache?: string
}

function parsePositiveNumber(text: string): number {
  if (!(Number(text) > 0)) {
    throw new InvalidArgumentError('It must be a number above 0.')
  }
  return Number(text)
}

const allSuites = readdirSync(new URL('suites', import.meta.url)).map((file) => file.replace(/\.ts$/, ''))
const command = new Command('npm run bench --')
  .addArgument(new Argument('[suites...]', 'the suites to run; the default is all').choices(allSuites))
  .option('--scale <factor>', 'multiplies the number of events', parsePositiveNumber, 1)
  .option('--rounds <number>', 'interleaved rounds, of which the median counts', parsePositiveNumber, 3)
  .option('--json <file>', 'also writes the results as JSON')
  .option('--chart <file>', 'also draws the relay beside its peers, as SVG')
  .option('--against <folder>', 'interfaces: compares with this build instead of the plain baselines')
  .option('--match <pattern>', 'interfaces: runs only the matching cases', (pattern) => new RegExp(pattern))
  .option('--cache <folder>', 'interfaces: keeps the installed libraries for the next run')
  .parse()
const { scale, json, chart, ...suiteOptions } = command.opts<Options>()

process.env['AWS_EC2_METADATA_DISABLED'] = 'true'
console.log(
  `${cpus().length} x ${cpus()[0]?.model}, Node.js ${process.version}, load ${loadavg()[0]?.toFixed(2)}, scale ${scale}\n`,
)

const results: SuiteResult[] = []
const outcomes: Result[] = []
for (const name of command.args.length === 0 ? allSuites : command.args) {
  try {
    const { suite } = (await import(`./suites/${name}.js`)) as { readonly suite: Suite }
    const measured = await withTools(name, (tools) =>
      suite({ ...tools, ...suiteOptions, size: (full) => Math.ceil(full * scale) }),
    )

    const suiteResults = measured.map((result) => ({ suite: name, ...result }))
    results.push(...suiteResults)
    checkGuarantees(suiteResults)
    outcomes.push({ name, failure: undefined })
  } catch (error) {
    console.error(`${name}:`, error)
    outcomes.push({ name, failure: getFailureMessage(error) })
  }

  if (json !== undefined) {
    writeFileSync(json, JSON.stringify(results, null, 2))
  }
}

recordResults(outcomes)
console.log(formatResultsTable(results))
if (chart !== undefined) {
  writeFileSync(chart, renderChart(results))
}

// Exit explicitly because the other libraries leave timers running.
process.exit()
