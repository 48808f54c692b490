// Runs an outbox's checks. Those that depend on the rest of the app are deferred until synthesis.
import type { Construct } from 'constructs'
import { findLikelyMistakes } from '../../src/config/likely-mistakes.js'
import { checkTakeoverSource } from '../../src/config/takeover-source.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { reportConsumerRoutes } from '../checks/consumer-routes.js'
import { reportConsumerSources } from '../checks/consumer-sources.js'
import { checkConsumersAreDeclared, reportConsumerRisks, reportLongRetries } from '../checks/expected-consumers.js'
import { checkInstallationName, warnIfNameSharedByStages } from '../checks/installation.js'
import { type Neighbor, registerOutbox } from '../checks/neighbors.js'
import { findClusterScaling, validateDataApi } from '../props/cluster.js'
import { checkNotOnDemand } from '../props/prop-checks.js'
import type { Timing } from '../props/timing.js'
import { afterAspects } from '../shared/final-state.js'
import { isLookupPending } from '../shared/lookups.js'
import { reportDefaultSource, warn, warnAboutMysqlMigration, warnIfClusterCannotPause } from '../shared/warnings.js'
import type { DirectConsumers } from './direct-consumers.js'
import { warnIfNoWriterGranted } from './grant-write.js'
import type { ConfiguredOutbox } from './outbox-functions.js'

/** Validates the installation name and checks for conflicts with the app's other outboxes and its consumers. */
export function registerInstallation(construct: Construct, outbox: ConfiguredOutbox): void {
  const { props, installation, location, destinations, consumers } = outbox
  checkInstallationName(construct, installation, location.engine)
  warnIfNameSharedByStages(construct, installation, props.installation)

  const source = props.source ?? installation
  const neighbor: Neighbor = { construct, installation, location, source, routes: props.routes ?? [], destinations }
  registerOutbox(neighbor)

  afterAspects(construct, () => {
    reportConsumerRoutes(neighbor)
    reportConsumerSources(neighbor, consumers.declared)
    reportLongRetries(neighbor, consumers.declared)
    checkConsumersAreDeclared(neighbor, consumers.declared)
  })
}

/** Rejects conflicting props and warns about likely mistakes. */
export function checkOutbox(construct: Construct, outbox: ConfiguredOutbox, timing: Timing): void {
  const { props, installation, location, consumers } = outbox
  checkTakeoverSource({ ...props, installation })
  if (props.proxy !== undefined) {
    checkNotOnDemand(props.profile, 'proxy', 'its connections keep the cluster from pausing')
  }

  warnIfClusterCannotPause(construct, timing, findClusterScaling(props))
  if (props.profile === 'on-demand') {
    warnIfNoWriterGranted(construct)
  }
  if (location.engine === 'mysql') {
    warnAboutMysqlMigration(construct, props)
  }

  for (const mistake of findLikelyMistakes(props)) {
    warn(construct, mistake.id, mistake.message)
  }
  if (props.source === undefined) {
    reportDefaultSource(construct, installation)
  }

  // The app may still add destinations and consumers, or enable the Data API.
  construct.node.addValidation({
    validate: () => [...validateDataApi(props), ...validateRouting(construct, consumers)],
  })
  afterAspects(construct, () => {
    consumers.checkMissedAfter()
    if (consumers.expected !== null) {
      reportConsumerRisks(construct, consumers.expected, props)
    }
  })
}

function validateRouting(construct: Construct, consumers: DirectConsumers): string[] {
  if (isLookupPending(construct)) {
    return []
  }

  try {
    consumers.checkRoutes()
    return []
  } catch (error) {
    if (!(error instanceof ConfigurationError)) {
      throw error
    }
    return [error.message]
  }
}
