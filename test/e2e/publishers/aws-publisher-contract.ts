import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { publishBisecting } from '../../../src/core/relay/bisect.js'
import type { FaultSetting } from '../../../src/local/faults/rules.js'
import {
  findProvider,
  startDestinationServices,
  type DestinationServices,
  type ProviderName,
} from '../../support/destinations/destination-services.js'
import {
  ids,
  kinds,
  buildNumberedEvents,
  prepareAll,
  publisherContract,
  getSortedArrivalIds,
  type PublisherSubject,
} from './publisher-contract.js'

/** A dedicated destination, its publisher and a way to read the messages it receives. */
interface AwsSubject extends Pick<PublisherSubject, 'publisher' | 'arrived'> {
  readonly service: FaultSetting['rules'][number]['service']
  /** An error that the service returns when a request's content is invalid. */
  readonly requestFault: { readonly name: string; readonly status: number }
}

/** The emulator used in this run. */
export const provider = await findProvider()

/** The tests that third-party emulators are known to fail, keyed by title, with the reason. */
export type KnownDifferences = Partial<Record<ProviderName, Readonly<Record<string, string>>>>

/** Runs the publishers' conformance suite, and tests the batch replies and errors that AWS services have in common. */
export function awsPublisherContract(
  name: string,
  open: (services: DestinationServices, id: string) => Promise<AwsSubject>,
  differences: KnownDifferences = {},
): void {
  describe(`${name}, served by ${provider.name}`, () => {
    let services: DestinationServices
    let subjectCount = 0

    beforeAll(async () => {
      services = await startDestinationServices(provider)
    })
    afterAll(async () => services.stop())

    const createSubject = async () => open(services, `destination-${subjectCount++}`)
    const withFault = async (
      subject: AwsSubject,
      rule: Omit<FaultSetting['rules'][number], 'service'>,
      use: () => Promise<void>,
    ) => {
      services.faults.set({ rules: [{ ...rule, service: subject.service }] })
      try {
        await use()
      } finally {
        services.faults.clear()
      }
    }

    publisherContract(
      name,
      async (id) => {
        const subject = await open(services, id)
        return {
          ...subject,
          escapesNoncharacters: true,
          whileUnreachable: (use) => withFault(subject, { fault: { kind: 'reset' } }, use),
          whileLosingReplies: (use) => withFault(subject, { fault: { kind: 'drop-reply' } }, use),
        }
      },
      differences[provider.name],
    )

    it('reports the rejected entry in a batch and delivers the others', async () => {
      const subject = await createSubject()
      const publisher = subject.publisher()

      await withFault(
        subject,
        { match: 'event-1', fault: { kind: 'entry-error', code: 'InternalFailure' } },
        async () => {
          const result = await publisher.publish(prepareAll(publisher, buildNumberedEvents(3)))
          expect(result).toMatchObject({
            entries: [
              { kind: 'accepted' },
              { kind: 'refused', fault: 'unclear', code: 'InternalFailure' },
              { kind: 'accepted' },
            ],
          })
        },
      )

      expect(getSortedArrivalIds(await subject.arrived())).toEqual(['event-0', 'event-2'])
    })

    it('reports an entry that the response omits as missing, never as accepted', async () => {
      const subject = await createSubject()
      const publisher = subject.publisher()

      await withFault(subject, { match: 'event-0', fault: { kind: 'entry-missing' } }, async () => {
        const result = await publisher.publish(prepareAll(publisher, buildNumberedEvents(3)))
        expect(result.kind === 'answered' && kinds(result.entries)).toEqual(['missing', 'accepted', 'accepted'])
      })

      expect(getSortedArrivalIds(await subject.arrived())).toEqual(['event-1', 'event-2'])
    })

    it('bisects a rejected request to find the invalid event and delivers the others once', async () => {
      const subject = await createSubject()
      const publisher = subject.publisher()

      await withFault(subject, { match: 'event-6', fault: { kind: 'error', ...subject.requestFault } }, async () => {
        const results = await publishBisecting(publisher, prepareAll(publisher, buildNumberedEvents(10)))
        expect(kinds(results)).toEqual(Array.from({ length: 10 }, (_, index) => (index === 6 ? 'refused' : 'accepted')))
        // The SDK may append "Exception" to the name.
        const code = expect.stringMatching(new RegExp(`^${subject.requestFault.name}(Exception)?$`)) as string
        expect(results[6]).toMatchObject({ fault: 'event', code })
      })

      expect(getSortedArrivalIds(await subject.arrived())).toEqual(
        ids(buildNumberedEvents(10)).filter((id) => id !== 'event-6'),
      )
    })

    it.each([
      ['throttling as a "busy" destination fault', { kind: 'throttle' }, 'busy'],
      [
        'InternalFailure as an "unclear" destination fault',
        { kind: 'error', name: 'InternalFailure', status: 500 },
        'unclear',
      ],
      ['a connection reset as a "busy" destination fault', { kind: 'reset' }, 'busy'],
      [
        'AccessDeniedException as an "unclear" destination fault',
        { kind: 'error', name: 'AccessDeniedException', status: 400 },
        'unclear',
      ],
      ['KmsDisabled as an "unclear" destination fault', { kind: 'error', name: 'KmsDisabled', status: 400 }, 'unclear'],
    ] as const)('classifies %s and delivers nothing', async (_, fault, kind) => {
      const subject = await createSubject()
      const publisher = subject.publisher()

      await withFault(subject, { fault }, async () => {
        expect(await publisher.publish(prepareAll(publisher, buildNumberedEvents(3)))).toMatchObject({
          kind: 'destination-fault',
          fault: kind,
        })
        // The request is sent once because the relay controls retries.
        expect(services.faults.get().rules).toMatchObject([{ hits: 1 }])
      })

      expect(await subject.arrived()).toEqual([])
    })
  })
}
