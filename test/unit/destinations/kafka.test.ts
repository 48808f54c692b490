import { describe, expect, it, vi } from 'vitest'
import type { PublishResult } from '../../../src/core/model/outcome.js'
import { checkClientVersion } from '../../../src/destinations/kafka/client.js'
import { classifyKafkaClientError, classifyPartitionError } from '../../../src/destinations/kafka/faults.js'
import { kafka, type KafkaDestination, usesTls } from '../../../src/destinations/kafka/kind.js'
import { publishBatches } from '../../../src/destinations/kafka/publish.js'
import { createRecordEncoder } from '../../../src/destinations/shared/kafka-record.js'
import { parseSecret, buildKafkaSecurityOptions } from '../../../src/destinations/kafka/security.js'
import { adviseOnError } from '../../../src/destinations/kinds.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

const clusterArn = 'arn:aws:kafka:eu-west-1:111122223333:cluster/shop/0a-1'

function parse(changes: object): KafkaDestination {
  const config = kafka.configSchema.parse({
    type: 'kafka',
    bootstrapServers: 'a.example:9096',
    topic: 'orders',
    ...changes,
  })
  kafka.checkConfig?.(config, 'destinations.events')
  return config
}

describe("a Kafka destination's configuration", () => {
  it.each<readonly [object, string]>([
    ...['', 'host', 'host:0', 'host:70000', 'a:1,', 'SSL://host:9094'].map(
      (bootstrapServers) => [{ bootstrapServers }, '<host>:<port>'] as const,
    ),
    [{ topic: 'a b' }, '1 to 249'],
    [{ auth: 'iam' }, 'requires clusterArn'],
    [{ clusterArn }, 'supports clusterArn only when auth'],
    [{ auth: 'scram-sha-512' }, 'requires secretArn or secretEnv'],
    [{ auth: 'plain', secretEnv: 'LOGIN', tls: false }, 'unencrypted'],
    [{ auth: 'iam', clusterArn, tls: false }, 'unencrypted'],
  ])('is rejected with the settings %j', (changes, message) => {
    expect(() => parse(changes)).toThrow(message)
  })

  it('uses TLS unless tls is false or every server is on loopback', () => {
    expect(usesTls(parse({ bootstrapServers: 'localhost:9092, [::1]:9092' }))).toBe(false)
    expect(usesTls(parse({ bootstrapServers: 'localhost:9092,localhost.example:9092' }))).toBe(true)
    expect(usesTls(parse({ tls: false }))).toBe(false)
  })

  it.each([
    [undefined, '{"username":"u","password":"hunter2"}'],
    [undefined, '{"cert":"hunter2","key":"hunter2"}'],
    [undefined, '{"key":"hunter2"}'],
    ['plain', '{"password":"hunter2"}'],
    ['plain', 'hunter2'],
  ])('with auth set to %s reports the secret %s as SecretInvalid without quoting it', async (auth, json) => {
    const destination = parse({ auth, secretEnv: 'LOGIN' })
    const read = async (): Promise<unknown> =>
      buildKafkaSecurityOptions(destination, parseSecret(destination, json, vi.fn()))

    const fault = await read().catch(classifyKafkaClientError)

    expect(fault).toMatchObject({ code: 'SecretInvalid' })
    expect(JSON.stringify(fault)).not.toContain('hunter2')
  })
})

describe('the Kafka publisher', () => {
  it.each(['1.35.0', '2.14.9', '3.0.0', undefined])(
    'fails with an npm install command if the @platformatic/kafka client has the unsupported version %s',
    (version) => {
      expect(() => checkClientVersion(version)).toThrow('npm install @platformatic/kafka@2.20.0')
    },
  )

  it("leaves U+FFFF unescaped in a CloudEvent's partitionkey", () => {
    const prepared = createRecordEncoder({}, 'shop', { bytes: 9999, from: '' })(
      outboundEvent({ orderingKey: '\uFFFF' }),
    )

    expect(prepared.ok && prepared.message.entry.value?.toString()).toContain('"partitionkey":"\uFFFF"')
  })

  it('rejects only the events for a partition that has too few in-sync replicas', async () => {
    const entry = { orderingKey: null, key: undefined, value: Buffer.alloc(0), headers: new Map<Buffer, Buffer>() }
    const messages = ['a', 'b'].map((eventId) => ({ eventId, bytes: 1, entry }))
    const results = new Map<number, PublishResult>([
      [0, classifyPartitionError('NOT_ENOUGH_REPLICAS_AFTER_APPEND', 0)],
      [1, { kind: 'answered', entries: [{ kind: 'accepted', messageId: '1@7' }] }],
    ])
    const send = vi.fn(() => Promise.resolve(results))
    const leaders = messages.map((message, partition) => new Map([[partition, [message]]]))

    expect(await publishBatches(messages, leaders, send, () => false)).toMatchObject({
      entries: [{ kind: 'refused', fault: 'busy', code: 'KafkaNotEnoughReplicas' }, { messageId: '1@7' }],
    })
    expect(send).toHaveBeenCalledTimes(2)
    expect(adviseOnError('KafkaNotEnoughReplicas', null)?.advice).toContain('min.insync.replicas')
  })
})
