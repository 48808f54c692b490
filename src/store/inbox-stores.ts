import type { EngineName } from './shared/engine-name.js'
import type { InboxStore } from './shared/inbox-port.js'
import { inboxStore as mysql } from './mysql/inbox.js'
import { inboxStore as postgres } from './postgres/inbox.js'

/** Separate from `engines` to keep relay and operator SQL out of consumer bundles. */
export const inboxStores: Readonly<Record<EngineName, InboxStore>> = { postgres, mysql }
