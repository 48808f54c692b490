// The import rules for the tests, rigs, benchmarks and scripts. `npm run lint` checks them.

/** What a rig may import from another rig. These files are its subject matter, not plumbing. */
const sharedByRigs = [
  'chaos/(consumers/effects|engine/sql|evidence|(lambda-|process-)?fleet|operations|options|random|writers)',
  'deploy-check/(adapt-templates|cdk|ministack|site)',
  'releases/build-release',
  'simulator/(clock|database|mysql|postgres)',
].map((files) => `^test/rigs/${files}\\.(ts|mjs)$`)

module.exports = {
  forbidden: [
    {
      name: 'rigs-share-no-plumbing',
      severity: 'error',
      comment: 'polling, ports, child programs, cleanup and reporting belong in scripts/support',
      from: { path: '^test/rigs/([^/]+)/' },
      to: { path: '^test/rigs/[^/]+/', pathNot: ['^test/rigs/$1/', ...sharedByRigs] },
    },
    {
      name: 'tests-do-not-import-benchmarks',
      severity: 'error',
      comment: 'code that both need belongs in test/support',
      from: { path: '^(test|scripts)/', pathNot: '^test/unit/bench\\.test\\.ts$' },
      to: { path: '^bench/' },
    },
    {
      name: 'plumbing-and-account-checks-do-not-import-tests',
      severity: 'error',
      comment: 'users run these scripts against their AWS accounts',
      from: { path: '^scripts/(support|account-check|data-api)/' },
      to: { path: '^test/' },
    },
  ],
  options: { includeOnly: '^(test|bench|scripts)/', exclude: 'node_modules', tsPreCompilationDeps: true },
}
