// The settings of a DataApiUser, which the construct, its function and the local stack share.
import { z } from 'zod'
import type { ServiceUser } from '../core/model/database-user.js'

/** The settings of the function behind a `DataApiUser`, as JSON in `SERVICE_USER_VARIABLE`. */
export interface ServiceUserSettings extends ServiceUser {
  readonly resourceArn: string
  readonly masterSecretArn: string
  readonly database: string
  readonly secretArn: string
  readonly schema: string
}

export const SERVICE_USER_VARIABLE = 'OUTBOX_SERVICE_USER'

export const DEFAULT_TIMEOUT_SECONDS = 30

/** Role names must be valid without escaping on both engines and fit MySQL's 32-character limit. */
export const serviceUserOptions = z.strictObject({
  role: z
    .string()
    .regex(/^[a-z][a-z\d_]{0,31}$/, 'must be 1 to 32 lowercase letters, digits or _, beginning with a letter')
    .refine(
      (role) => !/^(pg_|rds|aws_|outbox_|(public|none)$)/.test(role),
      'must not be a built-in database or outbox role. Choose a role name for your service and grant the built-in role to it',
    ),
  inbox: z.literal([true, false, 'on', 'off'], 'must be true or false').optional(),
})
