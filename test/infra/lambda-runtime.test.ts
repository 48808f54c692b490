import { readFileSync } from 'node:fs'
import { PropertyInjectors } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { expect, it } from 'vitest'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { runExample } from '../support/manual/run-example.js'
import { exampleStack, exampleTemplate, getResourcesByType, temporaryApp } from './synthesis.js'

const PAGE = 'docs/reference/support.md'

function listRuntimes(template: Template) {
  const functions = Object.values(getResourcesByType(template, 'AWS::Lambda::Function'))
  return [...new Set(functions.map(({ Properties }) => String(Properties.Runtime)))]
}

it("the manual gives the end of support for the functions' runtime", () => {
  const [runtime] = listRuntimes(exampleTemplate())

  expect(readFileSync(PAGE, 'utf8')).toMatch(new RegExp(`^\\| Lambda.*\`${runtime}\`.* 20\\d\\d `, 'm'))
})

it("the manual's property injector replaces the runtime of every outbox function, but not other runtimes", async () => {
  const app = temporaryApp()
  const [example] = blocksBelow(PAGE, '### Replace the Lambda runtime', 'ts')

  await runExample(example!, { app, PropertyInjectors, LambdaFunction, Runtime })
  const stack = exampleStack({ canary: 'on' }, app)
  new LambdaFunction(stack, 'Python', { runtime: Runtime.PYTHON_3_13, handler: 'a.b', code: Code.fromInline('0') })

  expect(listRuntimes(Template.fromStack(stack))).toEqual(['nodejs26.x', 'python3.13'])
})
