import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { incidents, openDrill, until } from '../rigs/drills/incidents.js'
import { exitCode as exitCodes } from '../../src/cli/output/exit-code.js'
import { runCli } from '../../src/cli/main.js'
import { fakeTerminal } from '../support/fake-terminal.js'

let drill: Awaited<ReturnType<typeof openDrill>>
beforeAll(async () => {
  drill = await openDrill()
  for (const [name, value] of Object.entries(drill.stack.environment)) vi.stubEnv(name, value)
})
afterAll(async () => {
  vi.unstubAllEnvs()
  await drill.stop()
})

test.each(incidents)("$name: the alarm's first command diagnoses the incident, and two commands resolve it", async (incident) => {
  await incident.begin(drill)
  expect(incident.commands.length).toBeLessThanOrEqual(2)
  const [diagnosis, ...others] = await inOrder(incident.commands)
  expect(diagnosis).toMatch(incident.diagnosis)
  expect(others).toHaveLength(incident.commands.length - 1)
  await until(drill.query, incident.over)

  async function inOrder(commands: readonly (readonly string[])[]) {
    const said: string[] = []
    for (const [index, command] of commands.entries()) {
      // what is outside is corrected after the first look
      if (index === 1) await incident.repair?.(drill)
      said.push(await run(command))
    }
    if (commands.length === 1) await incident.repair?.(drill)
    return said
  }

  async function run(command: readonly string[]): Promise<string> {
    const terminal = fakeTerminal({ environment: drill.stack.environment })
    const exitCode = await runCli(command, terminal)
    // a relay may be trying one of the events at this moment, and the command says to repeat it
    if (/Try again then|repeat the command$/m.test(terminal.errText())) return run(command)
    // the relay's own next try may have been faster
    expect([0, exitCodes.nothing], terminal.errText()).toContain(exitCode)
    return terminal.outText()
  }
})
