import { parseOrThrow } from '../../config/parse-or-throw.js'
import { DEFAULT_TIMEOUT_SECONDS, serviceUserOptions } from '../../config/service-user.js'
import { installServiceUser, loginName } from '../../operations/install/service-user.js'
import { deadlineAfter } from '../../platform/deadline.js'
import { systemClock } from '../../platform/system-clock.js'
import { generatePassword, parseLogin } from '../../secrets/login.js'
import { secretArn, type SecretsManager } from '../secrets/secrets-manager.js'
import type { LocalStackDescription } from './contract.js'
import { withDataApi } from './database.js'

const TIMEOUT_MS = 60_000

/** Creates the same database user as `DataApiUser` and returns its secret's ARN. There's one secret per role. */
export async function createServiceUser(
  stack: LocalStackDescription,
  secrets: SecretsManager,
  options: unknown,
): Promise<string> {
  const { role, inbox } = parseOrThrow(serviceUserOptions, options, 'the options of createUser')
  const secretName = `users/${role}`
  const arn = secretArn(secretName)
  const name = loginName(role, arn)

  const existing = parseLogin(secrets.read(arn) ?? '')
  const password = existing?.password ?? generatePassword()
  if (existing === undefined) {
    secrets.create(secretName, JSON.stringify({ username: name, password }))
  }

  await withDataApi(stack, (database) =>
    installServiceUser(
      { database, schema: stack.schema, clock: systemClock, deadline: deadlineAfter(systemClock, TIMEOUT_MS) },
      { role, hasInbox: inbox === true || inbox === 'on', timeoutSeconds: DEFAULT_TIMEOUT_SECONDS, name, password },
    ),
  )
  return arn
}
