import { withTwin, type Mutant } from './mutant.js'
import { mutantsOfActions } from './actions.js'
import { mutantsOfAdoption } from './adoption.js'
import { mutantsOfBuses } from './buses.js'
import { mutantsOfConsumerRetries } from './consumer-retries.js'
import { mutantsOfConsumers } from './consumers.js'
import { mutantsOfDebezium } from './debezium.js'
import { mutantsOfErasure } from './erasure.js'
import { mutantsOfKafka } from './kafka.js'
import { mutantsOfKeyBatches } from './key-batches.js'
import { mutantsOfLargeEvents } from './large-events.js'
import { mutantsOfTheModel } from './model.js'
import { mutantsOfMysqlFloors } from './mysql-floors.js'
import { mutantsOfMysql } from './mysql.js'
import { mutantsOfOperators } from './operators.js'
import { mutantsOfQueryTimeouts } from './query-timeouts.js'
import { mutantsOfRejections } from './rejections.js'
import { mutantsOfRelays } from './relays.js'
import { mutantsOfScaling } from './scaling.js'
import { mutantsOfRefusedRows } from './refused-rows.js'
import { mutantsOfMissedEvents } from './missed-events.js'
import { mutantsOfSilentFaults } from './silent-faults.js'
import { mutantsOfTheConsole } from './console.js'
import { mutantsOfTheDoorbell } from './doorbell.js'
import { mutantsOfTheQueue } from './queue.js'
import { mutantsOfTransactions } from './transactions.js'
import { mutantsOfWaiting } from './waiting.js'
import { mutantsOfWebhooks } from './webhooks.js'
import { mutantsOfWriters } from './writers.js'
import { mutantsOfTheTakeover } from './takeover.js'
import { mutantsOfTheSimulator } from './simulator.js'
import { mutantsOfPostgres } from './postgres.js'
import { mutantsOfTheMigrator } from './migrator.js'

/** Every mutant that the tests must detect. */
export const mutants: readonly Mutant[] = [
  ...mutantsOfTheQueue,
  ...mutantsOfRejections,
  ...mutantsOfMysql,
  ...mutantsOfMysqlFloors,
  ...mutantsOfRelays,
  ...mutantsOfWaiting,
  ...mutantsOfKeyBatches,
  ...mutantsOfLargeEvents,
  ...mutantsOfKafka,
  ...mutantsOfWebhooks,
  ...mutantsOfBuses,
  ...mutantsOfDebezium,
  ...mutantsOfRefusedRows,
  ...mutantsOfSilentFaults,
  ...mutantsOfMissedEvents,
  ...mutantsOfScaling,
  ...mutantsOfOperators,
  ...mutantsOfActions,
  ...mutantsOfErasure,
  ...mutantsOfTheModel,
  ...mutantsOfTheSimulator,
  ...mutantsOfWriters,
  ...mutantsOfTransactions,
  ...mutantsOfAdoption,
  ...mutantsOfConsumers,
  ...mutantsOfConsumerRetries,
  ...mutantsOfQueryTimeouts,
  ...mutantsOfTheDoorbell,
  ...mutantsOfTheConsole,
  ...mutantsOfTheTakeover,
  ...mutantsOfPostgres,
  ...mutantsOfTheMigrator,
].flatMap(withTwin)
