// examples/cdk/app.mjs as it is, synthesised by itself; then its templates for MiniStack.
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import path from 'node:path'
import { adaptTemplates } from './adapt-templates.mjs'

const { status } = spawnSync(process.execPath, ['examples/cdk/app.mjs'], { stdio: 'inherit' })
if (status !== 0) process.exit(status ?? 1)

const outdir = process.env.CDK_OUTDIR
const templates = readdirSync(outdir).filter((name) => name.endsWith('.template.json'))
adaptTemplates(
  templates.map((name) => path.join(outdir, name)),
  ({ Type, Properties }) => {
    // the name of the cluster whose Data API is there (site.ts)
    if (Type === 'AWS::RDS::DBCluster') Properties.DBClusterIdentifier = 'orders'
  },
)
