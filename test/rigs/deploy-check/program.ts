// The account check imports these until it moves to scripts/.
export type { CleanUp } from '../../../scripts/support/cleanup.js'
export { tail } from '../../../scripts/support/failure.js'
export { getSanitizedEnvironment, mustSucceed, runProgram } from '../../../scripts/support/program.js'
