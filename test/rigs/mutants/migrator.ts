import type { Killer, Mutant } from './mutant.js'

const buildKillers = (test: string): readonly Killer[] => [{ file: 'test/upgrade/postgres-convergence.test.ts', test }]

/** Mutants for upgrades, rollbacks and restores. */
export const mutantsOfTheMigrator: readonly Mutant[] = [
  {
    name: 'trust-the-recorded-grants',
    breaks: 'a restore without grants is not repaired',
    file: 'src/store/migrate/converge.ts',
    find: " || grants.status === 'wrong'",
    replace: '',
    killers: buildKillers('the migrator restores revoked grants'),
  },
  {
    name: 'trust-the-recorded-functions',
    breaks: "an edited or dropped function isn't restored",
    file: 'src/store/migrate/converge.ts',
    find: ' || planFile(migration.describe(file), catalog, true).length > 0',
    replace: '',
    killers: buildKillers('the migrator restores an edited function'),
  },
  {
    name: 'leave-sequences-behind',
    breaks: 'after logical replication, a new event overtakes older events with the same key',
    file: 'src/store/migrate/converge.ts',
    find: 'isRestoredLast !== true',
    replace: 'isRestoredLast === true',
    killers: buildKillers('the migrator advances stale sequences so'),
  },
  {
    name: 'downgrade-a-newer-schema',
    breaks: 'a rollback replaces the functions and views of the newer release',
    file: 'src/store/migrate/migrator.ts',
    find: 'installedVersion > definition.migrations.length',
    replace: 'installedVersion < 0',
    killers: [
      { file: 'test/db/postgres/store-migrator.test.ts', test: "isn't modified by an older release's migration" },
    ],
  },
  {
    name: 'accept-any-key',
    breaks: 'doctor passes while a widened inbox key lets duplicates take effect',
    file: 'src/store/migrate/changed-keys.ts',
    find: 'value === expectedKey && ',
    replace: '',
    killers: [{ file: 'test/db/drift.test.ts', test: 'a widened inbox key fails doctor' }],
  },
  {
    name: 'accept-any-definition',
    breaks: 'doctor passes while a cached sequence reorders events',
    file: 'src/store/migrate/drift.ts',
    find: 'actual === value',
    replace: 'true',
    killers: [{ file: 'test/db/drift.test.ts', test: 'the fix for a cached sequence' }],
  },
]
