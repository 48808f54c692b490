import { startMysqlRig } from './support/convergence-rig.js'
import { testStoredData } from './support/stored-data.js'

testStoredData(await startMysqlRig())
