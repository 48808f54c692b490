import { devNull } from 'node:os'
import * as settings from '../../../src/config/settings.js'

/** These variables would send a client elsewhere, or change what it does or prints. */
const THIRD_PARTY_VARIABLES = [
  /^(AWS|CDK|OTEL|POWERTOOLS|MYSQL)_/,
  /^PG[A-Z]/,
  /^(DATABASE_URL|NODE_USE_ENV_PROXY|NODE_TLS_REJECT_UNAUTHORIZED|_X_AMZN_TRACE_ID)$/,
  /^(https?|all|no)_proxy$/i,
]
/** The product reads these in addition to its settings. Test variables such as OUTBOX_SEED are preserved. */
const PRODUCT_VARIABLES = /^OUTBOX_(RELAY_FUNCTION$|RING_AFTER_COMMIT$|SERVICE_USER$|SECRET_|SETTINGS_)/

const settingVariables = new Set(
  Object.values(settings).flatMap((group) =>
    Object.values(group).map((setting) => (setting as Partial<settings.Setting<unknown>>).env),
  ),
)

/** Removes inherited AWS, database, proxy and outbox settings so that tests connect only to their own servers. */
export function isolateEnvironment(environment: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(environment)) {
    if (
      settingVariables.has(name) ||
      [PRODUCT_VARIABLES, ...THIRD_PARTY_VARIABLES].some((pattern) => pattern.test(name))
    ) {
      Reflect.deleteProperty(environment, name)
    }
  }
  Object.assign(environment, {
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
    AWS_EC2_METADATA_DISABLED: 'true',
    CDK_DISABLE_VERSION_CHECK: '1',
  })
}
