import { withTwin, type Mutant } from './mutant.js'
import { mutantsOfActions } from './of-actions.js'
import { mutantsOfConsumers } from './of-consumers.js'
import { mutantsOfDebezium } from './of-debezium.js'
import { mutantsOfKafka } from './of-kafka.js'
import { mutantsOfKeyBatches } from './of-key-batches.js'
import { mutantsOfMysql } from './of-mysql.js'
import { mutantsOfOperators } from './of-operators.js'
import { mutantsOfRejections } from './of-rejections.js'
import { mutantsOfRelays } from './of-relays.js'
import { mutantsOfScaling } from './of-scaling.js'
import { mutantsOfSilentFaults } from './of-silent-faults.js'
import { mutantsOfTheConsole } from './of-the-console.js'
import { mutantsOfTheDoorbell } from './of-the-doorbell.js'
import { mutantsOfTheQueue } from './of-the-queue.js'
import { mutantsOfWaiting } from './of-waiting.js'
import { mutantsOfWebhooks } from './of-webhooks.js'
import { mutantsOfWriters } from './of-writers.js'
import { mutantsOfTheTakeover } from './of-the-takeover.js'
import { mutantsOfPostgres } from './of-postgres.js'
import { mutantsOfTheMigrator } from './of-the-migrator.js'

/** Every break that must not go unnoticed. */
export const mutants: readonly Mutant[] = [
  ...mutantsOfTheQueue,
  ...mutantsOfRejections,
  ...mutantsOfMysql,
  ...mutantsOfRelays,
  ...mutantsOfWaiting,
  ...mutantsOfKeyBatches,
  ...mutantsOfKafka,
  ...mutantsOfWebhooks,
  ...mutantsOfDebezium,
  ...mutantsOfSilentFaults,
  ...mutantsOfScaling,
  ...mutantsOfOperators,
  ...mutantsOfActions,
  ...mutantsOfWriters,
  ...mutantsOfConsumers,
  ...mutantsOfTheDoorbell,
  ...mutantsOfTheConsole,
  ...mutantsOfTheTakeover,
  ...mutantsOfPostgres,
  ...mutantsOfTheMigrator,
].flatMap(withTwin)
