import { z } from 'zod'
import { property } from './config-property.js'
import { formatProperty } from './kind.js'

const MEDIA_TYPE = /^[\w!#$&^.+-]+\/[\w!#$&^.+-]+( *;[\x20-\x7e]*[\x21-\x7e])?$/
/** The maximum length of `contentType`. AMQP limits this message property to 255 bytes. */
const MAX_CONTENT_TYPE_CHARACTERS = 255

/** Properties for destinations that support binary messages. This `format` overrides the one in `commonProperties`. */
export const bodyProperties = {
  format: formatProperty(z.enum(['cloudevents', 'raw', 'binary'])),
  contentType: property(
    z.string().max(MAX_CONTENT_TYPE_CHARACTERS).regex(MEDIA_TYPE, 'must be a media type, such as application/avro'),
    'The content type of a `raw` or `binary` message. A webhook can also send a CloudEvent as another JSON type, such as `application/json`',
    '`application/cloudevents+json`, `application/json` for `raw`, or `application/octet-stream` for `binary`',
    'a media type',
  ),
}

export type BodyOptions = z.output<z.ZodObject<typeof bodyProperties>>

/** Pass this to `superRefine` of a broker's schema. A broker's consumers recognize a CloudEvent by its content type. */
export function checkBodyOptions({ format = 'cloudevents', contentType }: BodyOptions, context: z.RefinementCtx): void {
  if (contentType === undefined || format !== 'cloudevents') {
    return
  }

  const message = 'must be omitted unless format is "binary" or "raw", because a CloudEvent has its own content type'
  context.addIssue({ code: 'custom', path: ['contentType'], message })
}
