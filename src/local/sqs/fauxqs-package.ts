// This exports what we need of fauxqs. The build bundles it, so that nobody has to install fauxqs and its dependencies.
export { buildApp } from 'fauxqs'
export { INVALID_MESSAGE_BODY_CHAR } from '../../../node_modules/fauxqs/dist/sqs/sqsTypes.js'
export type { SqsMessage } from '../../../node_modules/fauxqs/dist/sqs/sqsTypes.js'
export { type SqsQueue, SqsStore } from '../../../node_modules/fauxqs/dist/sqs/sqsStore.js'
