#!/usr/bin/env bash
# Runs what takes too long for .ci/run; CONTRIBUTING.md lists it. Run it before a release. It takes more than an hour, and
# needs what .ci/run needs, php-pgsql, php-amqplib, PgBouncer and Go.
# Last line: `N passed, N failed`.
set -u
cd "$(dirname "$0")/.." || exit 1
passed=0 failed=0
check() { # command...
  echo "== $*"
  if "$@"; then passed=$((passed + 1)); else failed=$((failed + 1)); echo "== FAILED: $*"; fi
}
fetch() { scripts/fetch-tool.sh "$1" "${TMPDIR:-/tmp}/outbox-tools"; }
postgres13=$(fetch postgres-13) && postgres18=$(fetch postgres-18) || exit 1
mysql80=$(fetch mysql-8.0) && mysql84=$(fetch mysql-8.4) || exit 1

for bin in "$postgres13" "$postgres18"; do
  PATH="$bin:$PATH" check env OUTBOX_POSTGRES_BIN="$bin" npx vitest run --project postgres
done
PATH="$mysql80:$PATH" check npx vitest run --project mysql --project upgrade-mysql
for node in 22 24; do check npx -y "node@$node" node_modules/vitest/vitest.mjs run --project unit --project postgres; done
check npx vitest run test/e2e/chaos
check npx vitest run test/e2e/{package,public-types}.slow.test.ts
check npm run --silent deploy-check -- --only iam --only example --only upgrade
check npm run --silent install-check
check npm run --silent install-check -- --manager pnpm
export PATH="$mysql84:$postgres18:$PATH"
check env OUTBOX_MYSQL_SQL_MODE= npx vitest run --project mysql --project upgrade-mysql
check npx -y node@24 node_modules/vitest/vitest.mjs run --project external
check env OUTBOX_TEST_ALL_RELEASES=1 npx vitest run two-releases -t 9c13445
check npm run --silent mutants
check npx -y node@24 --import tsx test/rigs/examples/run.ts
# a project of its own, because Prisma is larger than all the rest
check npm install --prefix test/external/orm --no-package-lock --ignore-scripts --no-audit --no-fund
check npm test --prefix test/external/orm
check npx tsx test/rigs/soak/run.ts
for seed in 1 2 3 4 5; do
  for engine in postgres mysql; do
    check npm run --silent chaos -- --seed "$seed" --seconds 120 --relays 8 --engine "$engine" --json
  done
done
for engine in postgres mysql; do
  for seed in 1 2 3; do
    check npm run --silent chaos -- --seed "$seed" --seconds 60 --runtime process --engine "$engine" --json
  done
  check npm run --silent chaos -- --seed 4 --seconds 60 --runtime both --engine "$engine" --json
  # With seed 1 a single relay has no other to cover for it.
  for runtime in lambda process; do
    for seed in 1 2 3; do
      check npm run --silent chaos -- --scenario waiting --seed "$seed" --seconds 90 --relays $((seed == 1 ? 1 : 2)) \
        --runtime "$runtime" --engine "$engine" --json
    done
  done
done
check npx -y node@24 --import tsx test/rigs/chaos/fan-out.ts
check npx -y node@24 --import tsx bench/run.ts kafka-hot-key import rejected pace
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
