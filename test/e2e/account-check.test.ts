import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { listenLocally } from '../../scripts/support/ports.js'
import { startCommand } from '../rigs/account-check/command.js'

const ACCOUNT = '111122223333'

const formatError = (code: string, message: string) =>
  `<ErrorResponse><Error><Code>${code}</Code><Message>${message}</Message></Error></ErrorResponse>`

/** Runs the command as a caller who can describe stacks but not delete them. */
async function runCommand(...args: string[]) {
  const actions: unknown[] = []
  const server = createServer(async (request, response) => {
    const action = new URLSearchParams(await text(request)).get('Action')
    actions.push(action)
    if (action === 'GetCallerIdentity') {
      const result = `<GetCallerIdentityResult><Account>${ACCOUNT}</Account></GetCallerIdentityResult>`
      response.end(`<GetCallerIdentityResponse>${result}</GetCallerIdentityResponse>`)
    } else if (action === 'DescribeStacks') {
      response.writeHead(400).end(formatError('ValidationError', 'Stack does not exist'))
    } else {
      response.writeHead(403).end(formatError('AccessDenied', `not authorized to perform ${action}`))
    }
  })
  const port = await listenLocally(server)
  onTestFinished(() => void server.close())

  const command = startCommand(`http://127.0.0.1:${port}`, args)
  const exitCode = await command.ended
  return { exitCode, output: command.output(), actions }
}

describe('npm run account-check', () => {
  it.each([
    ['is missing', []],
    ['is "999999999999"', ['--account', '999999999999']],
  ])('describes the run and creates nothing if --account %s', async (problem, args) => {
    const { exitCode, output, actions } = await runCommand(...args)

    expect(output).toContain(`--account ${problem}`)
    expect(output).toMatch(/Account +111122223333\n +Region +us-east-1\n +Cost .*USD.*\n +Duration .*minutes/)
    expect(actions).toEqual(['GetCallerIdentity'])
    expect(exitCode).toBe(2)
  })

  it("creates nothing if the caller couldn't delete the stack", async () => {
    const { exitCode, output, actions } = await runCommand('--account', ACCOUNT)

    expect(output).toContain('not authorized to perform DeleteStack')
    expect(actions).toEqual(['GetCallerIdentity', 'DescribeStacks', 'DeleteStack'])
    expect(exitCode).toBe(2)
  })
})
