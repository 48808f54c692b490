import { describeOwnDatabase } from '../support/own-database-suite.js'

await describeOwnDatabase('mysql')
