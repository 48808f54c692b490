// Synthesizes the account check's app and adapts its template to MiniStack. EMULATED_FAULTS plants faults in it.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import path from 'node:path'
import { adaptTemplates } from '../deploy-check/adapt-templates.mjs'

const { CDK_OUTDIR: outdir, EMULATED_MASTER_SECRET: masterSecretArn, EMULATED_FAULTS: faultNames } = process.env

/** Each fault names a resource type and changes the resources of that type. */
const faults = {
  'silent-alarms': ['AWS::CloudWatch::Alarm', ({ Properties }) => delete Properties.AlarmActions],
  'disabled-schedules': ['AWS::Scheduler::Schedule', ({ Properties }) => (Properties.State = 'DISABLED')],
  'retained-queues': ['AWS::SQS::Queue', (resource) => (resource.DeletionPolicy = 'Retain')],
  'short-migration-timeout': ['Custom::OutboxMigration', ({ Properties }) => (Properties.ServiceTimeout = '90')],
  // Without the settings, the migrate function can't tell that a delete request is part of a rollback.
  'unrestored-routes': [
    'Custom::OutboxMigration',
    ({ Properties }) => {
      Properties.SettingsHash = createHash('sha256').update(JSON.stringify(Properties.Settings)).digest('hex')
      delete Properties.Settings
    },
  ],
}

execFileSync(process.execPath, ['--import', 'tsx', 'scripts/account-check/app.ts'], { stdio: 'inherit' })
const fileName = readdirSync(outdir).find((name) => name.endsWith('.template.json'))
const file = path.join(outdir, fileName)

// MiniStack's clusters don't have a managed secret.
const replacer = (_key, value) =>
  value?.['Fn::GetAtt']?.[1] === 'MasterUserSecret.SecretArn' ? masterSecretArn : value
writeFileSync(file, JSON.stringify(JSON.parse(readFileSync(file, 'utf8')), replacer))

adaptTemplates([file], (resource) => {
  // Match the cluster name that the local Data API serves.
  if (resource.Type === 'AWS::RDS::DBCluster') {
    resource.Properties.DBClusterIdentifier = 'orders'
  }

  for (const [type, plant] of JSON.parse(faultNames).map((name) => faults[name])) {
    if (resource.Type === type) {
      plant(resource)
    }
  }
})
