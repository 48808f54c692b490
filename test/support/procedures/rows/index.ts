import type { Row } from '../row.js'
import { actionRows } from './actions.js'
import { adoptionRows } from './adoption.js'
import { changeRows } from './changes.js'
import { connectionRows } from './connections.js'
import { consumerRows } from './consumers.js'
import { destinationRows } from './destinations.js'
import { directConsumerRows } from './direct-consumers.js'
import { missedEventsRows } from './missed-events.js'
import { mistakeRows } from './mistakes.js'
import { moveRows } from './moves.js'
import { orderedReplayRows } from './ordered-replays.js'
import { releaseRows } from './releases.js'
import { replayRows } from './replays.js'
import { wrongReplayRows } from './wrong-replay.js'

export const rows: readonly Row[] = [
  ...actionRows,
  ...destinationRows,
  ...replayRows,
  ...orderedReplayRows,
  ...wrongReplayRows,
  ...consumerRows,
  ...releaseRows,
  ...missedEventsRows,
  ...changeRows,
  ...directConsumerRows,
  ...connectionRows,
  ...moveRows,
  ...mistakeRows,
  ...adoptionRows,
]
