import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const buildKillers = (file: string, test: string): Mutant['killers'] => [{ file: `test/${file}`, test }]
const lostEvents = (test: string): Mutant['killers'] => buildKillers('db/queue/lost-events.test.ts', test)
const findLostEvents = postgresFunction('find_lost_events')

/** Mutants for the checks that detect failed deployments and faults that don't cause a backlog. */
export const mutantsOfSilentFaults: readonly Mutant[] = [
  {
    name: 'scan-only-the-newest-events',
    breaks: "an older event that isn't in any queue never raises the alarm",
    file: findLostEvents,
    find: 'COALESCE(v_start, c_highest_id)',
    replace: 'c_highest_id',
    killers: lostEvents('the monitor scans one page'),
    mysql: {
      file: mysqlFunction('find_lost_events'),
      find: 'COALESCE(v_start, c_highest_id)',
      replace: 'c_highest_id',
    },
  },
  {
    name: 'scan-all-events-at-once',
    breaks: 'each run of the monitor reads the whole table',
    file: findLostEvents,
    find: '<= c_newest_id\n    ORDER BY id DESC\n    LIMIT p_rows',
    replace: '<= c_newest_id\n    ORDER BY id DESC',
    killers: buildKillers('db/query-plans.test.ts', 'the scan for lost events'),
    mysql: {
      file: mysqlFunction('find_lost_events'),
      find: '<= c_newest_id\n    ORDER BY id DESC\n    LIMIT p_rows',
      replace: '<= c_newest_id\n    ORDER BY id DESC',
    },
  },
  {
    name: 'status-omits-lost-events',
    breaks: "status looks healthy although some events aren't in any queue",
    file: 'src/operations/diagnostics/diagnose.ts',
    find: 'diagnoseLostEvents(state),',
    replace: '',
    killers: lostEvents('metrics and status report an event'),
  },
  {
    name: 'mysql-install-without-privileges',
    breaks: 'the first migration stops halfway because of a missing privilege',
    file: 'src/store/mysql/preconditions.ts',
    find: 'missing.some(createsEvents)',
    replace: 'false',
    killers: buildKillers('db/mysql/migrator.test.ts', 'before anything is created'),
  },
  {
    name: 'mysql-ignore-the-log-filters',
    breaks: 'events count as handed to Debezium although the binary log ignores their schema',
    file: 'src/store/mysql/binary-log.ts',
    find: "!ignored.split(',').includes(schema)",
    replace: 'true',
    killers: buildKillers('db/mysql/binary-log.slow.test.ts', 'Debezium'),
  },
  {
    name: 'accept-debezium-without-its-log',
    breaks: 'a deployment succeeds although Debezium cannot read its records',
    file: 'src/store/debezium/configure-debezium.ts',
    find: 'problems.length > 0 &&',
    replace: 'false &&',
    killers: buildKillers('db/postgres/wal-level.test.ts', 'a migration rejects the first Debezium destination'),
  },
  {
    name: 'monitor-looks-alive-after-a-failure',
    breaks: "a monitor check that keeps failing doesn't raise an alarm",
    file: 'src/runtime/monitor.ts',
    find: 'name === LIVENESS_METRIC',
    replace: 'false',
    killers: buildKillers('unit/runtime/monitor.test.ts', 'a monitor run that fails'),
  },
  {
    name: 'no-alarm-for-an-undeployed-destination',
    breaks: 'after a rollback, events wait unnoticed for a destination that no relay has',
    file: 'src/core/relay/monitor-checks.ts',
    find: 'unrouted.push(backlog)',
    replace: '',
    killers: buildKillers('infra/alarms-of-delivery.slow.test.ts', 'as after a rollback'),
  },
  {
    name: 'keep-the-routes-after-a-rollback',
    breaks: "a rollback leaves the failed deployment's routes in the database",
    file: 'lambdas/migrate/cloudformation.ts',
    find: 'settings !== undefined &&',
    replace: 'false &&',
    killers: buildKillers('unit/lambdas/migrate-cloudformation.test.ts', 'a Delete request whose routes differ'),
  },
]
