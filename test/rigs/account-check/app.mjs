// Synthesizes the account check's app and adapts its template to MiniStack. EMULATED_FAULTS plants faults in it.
import assert from 'node:assert'
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import path from 'node:path'
import { adaptTemplates } from '../deploy-check/adapt-templates.mjs'

const { CDK_OUTDIR: outdir, EMULATED_MASTER_SECRET: masterSecretArn, EMULATED_FAULTS: faultNames } = process.env
const plantedFaults = JSON.parse(faultNames)

const MISSED_AFTER = /(?<name>afterSeconds\\*":)900/g

/** Each fault names a resource type and changes the resources of that type. */
const faults = {
  'silent-alarms': [
    'AWS::CloudWatch::Alarm',
    ({ Properties }) => Object.assign(Properties, { AlarmActions: [], OKActions: [] }),
  ],
  'disabled-schedules': ['AWS::Scheduler::Schedule', ({ Properties }) => (Properties.State = 'DISABLED')],
  'retained-queues': ['AWS::SQS::Queue', (resource) => (resource.DeletionPolicy = 'Retain')],
  'short-migration-timeout': ['Custom::OutboxMigration', ({ Properties }) => (Properties.ServiceTimeout = '90')],
  'short-user-timeout': ['Custom::DataApiUser', ({ Properties }) => (Properties.ServiceTimeout = '90')],
  // The relay and a FIFO topic can both feed a standard queue, which doesn't hold back a key's later events.
  'unordered-queue': [
    'AWS::SQS::Queue',
    ({ Properties = {} }) => {
      delete Properties.FifoQueue
      delete Properties.DeduplicationScope
      delete Properties.FifoThroughputLimit
    },
  ],
  // The inbox sees the message's ID instead of the event's, so it doesn't recognize a duplicate.
  'applied-duplicates': [
    'AWS::Lambda::Function',
    changeRecords(`({
      ...record,
      body: record.body.replace(/[0-9a-f]{8}-[0-9a-f-]{27}/g, record.messageId),
      messageAttributes: {},
    })`),
  ],
  // Without a receipt handle, the handler can't change a message's visibility timeout.
  'slow-retries': ['AWS::Lambda::Function', changeRecords('({ ...record, receiptHandle: undefined })')],
  // Without the settings, the migrate function can't tell that a delete request is part of a rollback.
  'unrestored-routes': [
    'Custom::OutboxMigration',
    ({ Properties }) => {
      Properties.SettingsHash = createHash('sha256').update(JSON.stringify(Properties.Settings)).digest('hex')
      delete Properties.Settings
    },
  ],
}

/** Returns a fault that wraps a consumer's bundle so that its handler receives `expression` for each `record`. */
function changeRecords(expression) {
  return ({ Properties }) => {
    if (Properties.Environment?.Variables.CONSUMER_NAME === undefined) {
      return
    }

    const wrapper = `
      ;{
        const { handler } = module.exports
        const change = (record) => ${expression}
        module.exports = { handler: ({ Records }, context) => handler({ Records: Records.map(change) }, context) }
      }`
    appendFileSync(path.join(outdir, `asset.${path.basename(Properties.Code.S3Key, '.zip')}`, 'index.js'), wrapper)
  }
}

execFileSync(process.execPath, ['--import', 'tsx', 'scripts/account-check/app.ts'], { stdio: 'inherit' })
const fileName = readdirSync(outdir).find((name) => name.endsWith('.template.json'))
const file = path.join(outdir, fileName)

// MiniStack's clusters don't have a managed secret.
const replacer = (_key, value) =>
  value?.['Fn::GetAtt']?.[1] === 'MasterUserSecret.SecretArn' ? masterSecretArn : value
writeFileSync(file, JSON.stringify(JSON.parse(readFileSync(file, 'utf8')), replacer))

// The construct rejects such a short period, and multiple resources contain it.
if (plantedFaults.includes('short-missed-after')) {
  const template = readFileSync(file, 'utf8')
  assert.match(template, MISSED_AFTER)
  writeFileSync(file, template.replaceAll(MISSED_AFTER, '$<name>60'))
}

adaptTemplates([file], (resource) => {
  // Match the cluster name that the local Data API serves.
  if (resource.Type === 'AWS::RDS::DBCluster') {
    resource.Properties.DBClusterIdentifier = 'orders'
  }

  for (const [type, plant] of plantedFaults.map((name) => faults[name] ?? [])) {
    if (resource.Type === type) {
      plant(resource)
    }
  }
})
