import { describeHosting } from '../../support/hosting-suite.js'

await describeHosting('mysql')
