import { existsSync } from 'node:fs'

/** Debian's, or the one that is named. */
export const chromiumPath = process.env.OUTBOX_CHROMIUM ?? '/usr/bin/chromium'
export const hasChromium = existsSync(chromiumPath)
