import { describeOwnDatabase } from '../support/commands/own-database-suite.js'

await describeOwnDatabase('postgres')
