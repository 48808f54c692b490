// Register each kind of destination here and in publishers.ts. Use the same name for its export, folder and `type`.
export { debezium } from './debezium/kind.js'
export { eventbridge } from './eventbridge/kind.js'
export { eventbridgev2 } from './eventbridgev2/kind.js'
export { kafka } from './kafka/kind.js'
export { rabbitmq } from './rabbitmq/kind.js'
export { sns } from './sns/kind.js'
export { sqs } from './sqs/kind.js'
export { webhook } from './webhook/kind.js'
