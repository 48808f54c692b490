import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { expect, test } from 'vitest'

const HEALTH_COLUMN = /\b(paused_until|retries_paused_until|recovered_at)\b|\.(unavailable|rejections)\b/
/** Released SQL is frozen, and the view of format 1 says why it cannot call a routine. */
const EXEMPT = /\/(health|migrations|retired)\/|takeover\/status-view\.sql$/

test.each(['postgres', 'mysql'])("on %s, only the routines of health/ interpret a destination's health", (engine) => {
  const routines = readdirSync(`src/store/${engine}/functions/health`).map((file) => basename(file, '.sql'))
  // MySQL has no row types, so a call of such a routine names the columns.
  const passesColumns = new RegExp(`\\b(${routines.join('|')})('\\)})?\\(`)
  const files = readdirSync('src/store', { recursive: true, encoding: 'utf8' })
    .map((file) => `src/store/${file}`)
    .filter((file) => /\.(sql|ts)$/.test(file) && !EXEMPT.test(file))
    .filter((file) => !file.includes(engine === 'mysql' ? '/postgres/' : '/mysql/'))
  const readers = files.filter((file) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .some((line) => HEALTH_COLUMN.test(line) && !passesColumns.test(line)),
  )
  expect(files.length).toBeGreaterThan(50)
  expect(readers).toEqual([])
})
