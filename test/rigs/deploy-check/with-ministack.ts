// Runs a command with SQS, SNS and EventBridge served by MiniStack:
// `npx tsx test/rigs/deploy-check/with-ministack.ts npx vitest run ...`. The endpoint is passed in
// OUTBOX_TEST_AWS_ENDPOINT. MiniStack is installed temporarily unless OUTBOX_MINISTACK is set.
import { spawn } from 'node:child_process'
import { CleanUp, abortOnSignal } from '../../../scripts/support/cleanup.js'
import { getFailureMessage } from '../../../scripts/support/failure.js'
import { pickFreePort } from '../../../scripts/support/ports.js'
import { recordResults } from '../../../scripts/support/results.js'
import { findMiniStack, startMiniStack } from './ministack.js'

const cleanUp = new CleanUp()
const signal = abortOnSignal()

try {
  const [command, ...args] = process.argv.slice(2)
  if (command === undefined) {
    throw new Error('no command is given: npx tsx test/rigs/deploy-check/with-ministack.ts COMMAND ...')
  }

  const directory = await cleanUp.directory()
  const executable = await findMiniStack(directory, signal)
  const { endpoint } = await startMiniStack({
    executable,
    directory,
    port: await pickFreePort(),
    cleanUp,
    signal,
  })

  process.exitCode = await new Promise<number>((resolve) => {
    const child = spawn(command, args, {
      stdio: 'inherit',
      env: { ...process.env, OUTBOX_TEST_AWS_ENDPOINT: endpoint },
    })
    signal.addEventListener('abort', () => child.kill())
    child.once('error', (error) => {
      console.error(`${command}: ${error.message}`)
      resolve(1)
    })
    child.once('exit', (code) => resolve(code ?? 1))
  })
} catch (error) {
  console.error(getFailureMessage(error))
  recordResults([{ name: 'start', failure: getFailureMessage(error) }])
} finally {
  await cleanUp.run()
}
