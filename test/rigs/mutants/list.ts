import { mutantsOfActions } from './actions.js'
import { mutantsOfErasure } from './erasure.js'
import { withTwin, type Mutant } from './mutant.js'
import { mutantsOfOperators } from './operators.js'
import { mutantsOfTheQueue } from './queue.js'
import { mutantsOfRejections } from './rejections.js'
import { mutantsOfRelays } from './relays.js'
import { mutantsOfWriters } from './writers.js'

/** Every mutant that the tests must detect. */
export const mutants: readonly Mutant[] = [
  ...mutantsOfTheQueue,
  ...mutantsOfRejections,
  ...mutantsOfRelays,
  ...mutantsOfWriters,
  ...mutantsOfOperators,
  ...mutantsOfActions,
  ...mutantsOfErasure,
].flatMap(withTwin)
