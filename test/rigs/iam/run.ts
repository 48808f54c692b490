// Simulates the synthesized IAM policies against the requests that they must allow and deny. Makes no AWS calls.
//   .ci/run iam
import assert from 'node:assert'
import type { Step } from '../../../scripts/support/steps.js'
import { openWorkspace } from '../../../scripts/support/workspace.js'
import { type AppName, apps } from './apps.js'
import { Deployment } from './deployment.js'
import { addFunctionRequests } from './function-requests.js'
import { addOperatorRequests } from './operator-requests.js'
import { type AttachedStatement, listStatements } from './policies.js'
import { type Removal, removals } from './removals.js'
import { RequestList } from './request-list.js'
import { isCovered, listSdkCommands } from './sdk-commands.js'
import { addServiceRequests } from './service-requests.js'
import { findWrongDecisions, loadSimulator } from './simulator.js'

const simulator = loadSimulator()
const { cleanUp, finish } = await openWorkspace()
const requestLists = new Map<AppName, RequestList>()

/** Returns a line for each request that the statements decide incorrectly. */
async function listFailures(list: RequestList, statements: readonly AttachedStatement[]): Promise<readonly string[]> {
  const wrongRequests = await findWrongDecisions(simulator, statements, list.requests)
  const lines = wrongRequests.map(
    ({ caller, expected, action, resource }) =>
      `${caller.name} must be ${expected} ${action} on ${list.deployment.getName(resource)}`,
  )
  return [...new Set(lines)]
}

async function checkApp(name: AppName): Promise<string> {
  const deployment = new Deployment(apps[name](await cleanUp.directory()))
  const list = new RequestList(deployment)
  addFunctionRequests(list)
  addServiceRequests(list)
  addOperatorRequests(list)
  requestLists.set(name, list)

  const failures = await listFailures(list, listStatements(deployment))
  assert.ok(failures.length === 0, failures.join('\n'))

  const allowedCount = list.requests.filter(({ expected }) => expected === 'allowed').length
  return `${allowedCount} allowed, ${list.requests.length - allowedCount} denied`
}

function checkSdkCommands(): Promise<string> {
  const requests = [...requestLists.values()].flatMap((list) => list.requests)
  const commands = listSdkCommands()
  assert.ok(commands.length > 0, 'no SDK commands were found in the source')

  const missingCommands = commands.filter((command) => !isCovered(command, requests))
  assert.ok(
    missingCommands.length === 0,
    `no request covers ${missingCommands.join(', ')}. Add requests to test/rigs/iam/function-requests.ts`,
  )
  return Promise.resolve(`${commands.length} commands`)
}

async function checkRemoval({ app, owner, containing, failure }: Removal): Promise<string> {
  const list = requestLists.get(app)
  assert.ok(list !== undefined, `the ${app} app could not be synthesized`)

  const statements = listStatements(list.deployment)
  const isRemoved = (attached: AttachedStatement): boolean =>
    list.deployment.getName(attached.owner) === owner && JSON.stringify(attached.statement).includes(containing)
  const remainingStatements = statements.filter((attached) => !isRemoved(attached))
  assert.ok(remainingStatements.length < statements.length, `${owner} has no statement that contains ${containing}`)

  const failures = await listFailures(list, remainingStatements)
  assert.ok(failures.includes(failure), `the check did not report: ${failure}`)
  return failure
}

const steps: readonly Step[] = [
  ...(Object.keys(apps) as AppName[]).map((name) => ({
    name: `the ${name} app allows its required requests and denies forbidden ones`,
    check: () => checkApp(name),
  })),
  { name: 'the requests cover every SDK command in the source', check: checkSdkCommands },
  ...removals.map((removal) => ({
    name: `the check fails without ${removal.description}`,
    check: () => checkRemoval(removal),
  })),
]

await finish('iam', steps)
