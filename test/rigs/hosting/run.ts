// Synthesizes ordinary apps in the places and with the habits that companies have. Run `npm run build` first.
//   npx tsx test/rigs/hosting/run.ts [--all] [--only REGEX] [--package FOLDER] [--compare COMMIT]
// --all runs every combination instead of a selection that covers each pair.
// --only runs the combinations whose name, `<app> <placement> <habit>`, matches.
// --package tests another built checkout or an installed package.
// --compare compares the templates and warnings with those of a release instead of checking the rules.
import path from 'node:path'
import { parseArgs } from 'node:util'
import { CleanUp } from '../../../scripts/support/cleanup.js'
import { getFailureMessage } from '../../../scripts/support/failure.js'
import { reportResults, type Result, toResult } from '../../../scripts/support/results.js'
import { buildRelease } from '../releases/build-release.js'
import { type Combination, formatCombination, listCombinations, synthesize } from './combinations.js'
import { validateAgainstRelease } from './comparison.js'
import { isExpected } from './exceptions.js'
import { habits } from './habits.js'
import type { Habit } from './host.js'
import { type Libraries, loadLibraries } from './libraries.js'
import { validateRules } from './rules.js'
import type { Synthesis } from './synthesis.js'

/** Returns a combination's problems, or undefined to skip it. */
type Validator = (combination: Combination) => readonly string[] | undefined

const { values: options } = parseArgs({
  options: {
    all: { type: 'boolean', default: false },
    only: { type: 'string' },
    package: { type: 'string', default: '.' },
    compare: { type: 'string' },
  },
})

function createRulesValidator(libraries: Libraries): Validator {
  process.env['CDK_VALIDATION'] = 'true'
  const plainSyntheses = new Map<string, Synthesis>()

  return (combination) => {
    const { app } = combination
    const plain = plainSyntheses.get(app) ?? synthesize({ app, placement: 'plain', habit: 'none' }, libraries)
    plainSyntheses.set(app, plain)

    const habit: Habit = habits[combination.habit]
    const problems = catchAsProblem(() => {
      const synthesis = synthesize(combination, libraries)
      return [...validateRules(synthesis, plain), ...(habit.validate?.(synthesis) ?? [])]
    })
    return problems.filter((problem) => !isExpected(combination, problem))
  }
}

function createComparisonValidator(libraries: Libraries, release: string, previousLibraries: Libraries): Validator {
  return (combination) => {
    let synthesis: Synthesis
    try {
      synthesis = synthesize(combination, previousLibraries)
    } catch {
      return undefined
    }
    const previous = { release, synthesis }
    return catchAsProblem(() => validateAgainstRelease(combination, synthesize(combination, libraries), previous))
  }
}

function catchAsProblem(validate: () => readonly string[]): readonly string[] {
  try {
    return validate()
  } catch (error) {
    return [`throws: ${getFailureMessage(error)}`]
  }
}

function runCombinations(validate: Validator): readonly Result[] {
  const selection = options.all || options.only !== undefined ? 'all' : 'pairs'
  const filter = new RegExp(options.only ?? '')
  const results: Result[] = []

  for (const combination of listCombinations(selection).filter((entry) => filter.test(formatCombination(entry)))) {
    const name = formatCombination(combination)
    const problems = validate(combination)
    if (problems === undefined) {
      console.log(`skipped ${name}: the previous release doesn't synthesize it`)
      continue
    }

    const distinctProblems = [...new Set(problems)]
    for (const problem of distinctProblems) {
      console.log(`FAILED ${name}: ${problem}`)
    }
    results.push(toResult(`hosting: ${name}`, distinctProblems))
  }
  return results
}

const cleanUp = new CleanUp()
try {
  const scratchFolder = await cleanUp.directory()
  const libraries = await loadLibraries(path.resolve(options.package), scratchFolder)

  const release = options.compare
  const validate =
    release === undefined
      ? createRulesValidator(libraries)
      : createComparisonValidator(libraries, release, await loadLibraries(await buildRelease(release), scratchFolder))
  reportResults(runCombinations(validate))
} finally {
  await cleanUp.run()
}
