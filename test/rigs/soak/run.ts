// Runs `outbox run` under a light, steady load on both engines at once, and reports its memory and connections.
//   npx tsx test/rigs/soak/run.ts [--minutes 30] [--rate 20] [--engine postgres]
// MySQL needs mysqld on the PATH. The exit code is 1 if a check is missed.
import { setTimeout as sleep } from 'node:timers/promises'
import { Command } from 'commander'
import { engineOption, integerBetween } from '../../../src/cli/options/option.js'
import { startMysql } from '../../../src/local/mysql/server.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import type { PlainSql } from '../../../src/local/server/contract.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { startOutbox } from '../../support/outbox-command.js'
import { insertEvents, startProcessRig } from '../../support/relay-process.js'
import { build } from '../../../scripts/build.mjs'

const MAX_MEGABYTES = 200
/** Memory is flat if the median of the last third exceeds that of the second third by less than this factor. */
const MAX_GROWTH = 1.1

const engines = {
  postgres: {
    start: startPostgres,
    createUser: "CREATE USER soak PASSWORD 'soak' IN ROLE outbox_relay, outbox_cleanup, outbox_monitor",
    sessions: "SELECT pid AS id FROM pg_stat_activity WHERE usename = 'soak'",
  },
  mysql: {
    start: startMysql,
    createUser: "CREATE USER soak IDENTIFIED BY 'soak' DEFAULT ROLE outbox_relay, outbox_cleanup, outbox_monitor",
    // While a session runs a routine, the process list shows the routine's definer as its user.
    sessions: "SELECT id AS id FROM information_schema.processlist WHERE db = 'outbox' AND id <> CONNECTION_ID()",
  },
}

interface Sample {
  readonly megabytes: number
  readonly sessions: readonly number[]
}

const options = new Command('soak')
  .option('--minutes <number>', 'duration', integerBetween(1, 1440), 30)
  .option('--rate <number>', 'events a second', integerBetween(1, 1000), 20)
  .addOption(engineOption('only this engine'))
  .parse()
  .opts<{ minutes: number; rate: number; engine?: EngineName }>()

/** Writes events every second, and takes a sample every five. */
async function applyLoad(engine: EngineName, sql: PlainSql, url: string): Promise<{ written: number; samples: Sample[] }> {
  const samples: Sample[] = []
  const startedMs = performance.now()
  let written = 0
  for (let second = 1; second <= options.minutes * 60; second++) {
    const numbers = Array.from({ length: options.rate }, () => written++)
    await sql.query(insertEvents(numbers, second % 2 === 0 ? `key-${second}` : undefined))
    await sleep(Math.max(0, startedMs + second * 1000 - performance.now()))
    if (second % 5 !== 0) continue
    const metrics = await (await fetch(`${url}/metrics`, { headers: { connection: 'close' } })).text()
    const megabytes = Math.round(Number(/^process_resident_memory_bytes\S+ (\d+)/m.exec(metrics)?.[1]) / 1e6)
    const sessions = (await sql.query<{ id: number }>(engines[engine].sessions)).map(({ id }) => id)
    samples.push({ megabytes, sessions })
    if (second % 60 === 0) console.log(`${engine}: minute ${second / 60}, ${megabytes} MB, ${sessions.length} connections`)
  }
  return { written, samples }
}

function report(engine: EngineName, isMet: boolean, text: string): void {
  console.log(`${engine}: ${isMet ? 'ok' : 'MISSED'}, ${text}`)
  if (!isMet) process.exitCode = 1
}

/** The first third is the warm-up, in which the heap and the pool grow to their working size. */
function reportSamples(engine: EngineName, samples: readonly Sample[]): void {
  const third = samples.length / 3
  const memory = samples.map(({ megabytes }) => megabytes)
  const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN
  const [before, after] = [median(memory.slice(third, -third)), median(memory.slice(-third))]
  report(engine, Math.max(...memory) < MAX_MEGABYTES, `peak RSS ${Math.max(...memory)} MB`)
  report(engine, after < before * MAX_GROWTH, `median RSS ${before} MB in the second third, ${after} MB in the last`)
  const counts = new Set(samples.slice(third).map(({ sessions }) => sessions.length))
  const seen = new Set(samples.flatMap(({ sessions }) => sessions)).size
  report(engine, counts.size === 1, `${[...counts].join(' or ')} connections after the warm-up, ${seen} different ones in all`)
}

async function soak(engine: EngineName): Promise<void> {
  const server = await engines[engine].start()
  const sql = await server.open('shop')
  const rig = await startProcessRig(server.url('shop'), {})
  await sql.query(engines[engine].createUser)
  const login = Object.assign(new URL(server.url(engine === 'mysql' ? 'outbox' : 'shop')), { username: 'soak', password: 'soak' })
  const relay = startOutbox(['run', '--config', rig.file, '--port', '0'], { OUTBOX_DATABASE_URL: login.href })
  process.on('exit', () => relay.signal('SIGKILL'))
  try {
    const { url } = JSON.parse(await relay.firstLine) as { url: string }
    const { written, samples } = await applyLoad(engine, sql, url)
    const arrived = (): number => new Set(rig.received).size
    for (let second = 0; second < 60 && arrived() < written; second++) await sleep(1000)
    relay.signal('SIGTERM')
    const { code, out, err } = await relay.ended
    const errors = [...(out.match(/^.*"level":"ERROR".*$/gm) ?? []), ...(err.match(/.+/g) ?? [])]
    reportSamples(engine, samples)
    report(engine, arrived() === written, `${arrived()} of ${written} events arrived, ${rig.received.length - arrived()} twice`)
    report(engine, code === 0 && errors.length === 0, `exit code ${code}, ${errors.length} errors ${errors[0] ?? ''}`)
  } finally {
    await Promise.all([rig.stop(), sql.close()])
    await server.stop()
  }
}

// The relays have their own process groups, so the exit handlers must run to stop them.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130))
await build()
await Promise.all((options.engine === undefined ? (['postgres', 'mysql'] as const) : [options.engine]).map(soak))
