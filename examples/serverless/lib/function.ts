import { fileURLToPath } from 'node:url'
import { Duration, type Stack } from 'aws-cdk-lib'
import { Architecture, Runtime } from 'aws-cdk-lib/aws-lambda'
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs'
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs'

export function addFunction(stack: Stack, id: string, file: string, timeout = Duration.seconds(30)) {
  return new NodejsFunction(stack, id, {
    entry: fileURLToPath(new URL(`../src/${file}`, import.meta.url)),
    runtime: Runtime.NODEJS_26_X,
    architecture: Architecture.ARM_64,
    memorySize: 512,
    timeout,
    logGroup: new LogGroup(stack, `${id}Logs`, { retention: RetentionDays.ONE_MONTH }),
    // Bundle the same AWS SDK version that the tests use, and include source maps for readable stack traces.
    bundling: { minify: true, bundleAwsSDK: true, sourceMap: true, sourcesContent: false },
    environment: { NODE_OPTIONS: '--enable-source-maps' },
  })
}
