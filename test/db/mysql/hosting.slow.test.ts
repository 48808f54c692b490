import { describeHosting } from '../../support/commands/hosting-suite.js'

await describeHosting('mysql')
