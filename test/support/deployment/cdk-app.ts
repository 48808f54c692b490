import { App, FileSystem } from 'aws-cdk-lib'

// The CDK's template validation takes seconds to load. test/infra/app.slow.test.ts covers it using the real CLI.
process.env.CDK_VALIDATION = 'false'

// Each app would read and hash the handlers again, although they do not change during a run.
const fingerprint = FileSystem.fingerprint.bind(FileSystem)
const fingerprints = new Map<string, string>()
FileSystem.fingerprint = (folder, options) => {
  const key = JSON.stringify([folder, options])
  if (!fingerprints.has(key)) {
    fingerprints.set(key, fingerprint(folder, options))
  }
  return fingerprints.get(key)!
}

/** Creates an app that synthesizes the usual templates but skips asset copies, stack traces and `tree.json`. */
export const createApp = (outdir: string, context: Readonly<Record<string, unknown>> = {}): App =>
  new App({
    outdir,
    context: { ...context, 'aws:cdk:disable-asset-staging': true, 'aws:cdk:disable-creation-stack-traces': true },
    analyticsReporting: false,
    stackTraces: false,
    treeMetadata: false,
  })
