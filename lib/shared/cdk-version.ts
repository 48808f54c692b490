// Loading this module checks the CDK's version. The peer range admits every version, so that a project with an older CDK can
// still install the writer.
import { Stack } from 'aws-cdk-lib'
import lt from 'semver/functions/lt.js'
import { refuse } from '../../src/config/problem.js'

const OLDEST_CDK = '2.276.0'

// Each class of the CDK carries its version, which is that of the loaded copy even if several are installed.
const { version } = Reflect.get(Stack, Symbol.for('jsii.rtti')) as { readonly version: string }
if (lt(version, OLDEST_CDK))
  refuse(
    'aws-cdk-lib',
    `is ${version}, but aurora-outbox-relay/cdk needs ${OLDEST_CDK} or later. ` +
      'Run npm install aws-cdk-lib@latest constructs@latest aws-cdk@latest',
  )
