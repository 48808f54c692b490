import { readFileSync } from 'node:fs'
import type { Template } from 'aws-cdk-lib/assertions'
import { expect, it } from 'vitest'
import { exampleTemplate, getResourcesByType } from './synthesis.js'

const PAGE = 'docs/reference/support.md'

function listRuntimes(template: Template) {
  const functions = Object.values(getResourcesByType(template, 'AWS::Lambda::Function'))
  return [...new Set(functions.map(({ Properties }) => String(Properties.Runtime)))]
}

it("the manual gives the end of support for the functions' runtime", () => {
  const [runtime] = listRuntimes(exampleTemplate())

  expect(readFileSync(PAGE, 'utf8')).toMatch(new RegExp(`^\\| Lambda.*\`${runtime}\`.* 20\\d\\d `, 'm'))
})
