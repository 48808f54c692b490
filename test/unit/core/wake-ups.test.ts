import { expect, it } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { createScheduleWakeUp } from '../../../src/core/relay/wake-ups.js'
import { EPOCH_MS, SimulatedClock } from '../../rigs/simulator/clock.js'

const newRoleMessage = 'The execution role you provide must allow AWS EventBridge Scheduler to assume the role.'

/** Each row specifies the second when scheduling starts and the minutes requested from Scheduler. */
it.each([
  { title: 'uses the next full minute if that is 11 s away', atSeconds: 49, minutes: [1] },
  { title: 'skips a minute that is under 10 s away', atSeconds: 51, minutes: [2] },
  {
    title: 'also schedules the following minute if the requested minute begins during the call',
    atSeconds: 49,
    callSeconds: 12,
    minutes: [1, 2],
  },
  {
    title: 'retries until EventBridge Scheduler can assume a new role',
    atSeconds: 40,
    error: newRoleMessage,
    untilSeconds: 75,
    minutes: [1, 2],
  },
  { title: 'retries after throttling', atSeconds: 0, error: 'Rate exceeded', untilSeconds: 1, minutes: [1] },
  {
    title: 'emits WakeUpsFailed after a persistent error',
    atSeconds: 0,
    error: 'Denied',
    untilSeconds: 5,
    minutes: [1],
    fails: true,
  },
  {
    title: 'fails if EventBridge Scheduler still cannot assume the role at the deadline',
    atSeconds: 0,
    error: newRoleMessage,
    untilSeconds: 46,
    minutes: [1],
    fails: true,
  },
])(
  'scheduling an on-demand relay run $title',
  async ({ atSeconds, callSeconds = 0, error, untilSeconds = 0, minutes, fails = false }) => {
    const clock = new SimulatedClock()
    const [requestedMinutes, metrics] = [new Set<number>(), [] as string[]]
    const schedule = async (epochMs: number) => {
      requestedMinutes.add((epochMs - EPOCH_MS) / 60_000)
      await clock.sleep(callSeconds * 1000)
      if (clock.nowMs() < untilSeconds * 1000) {
        throw new Error(error)
      }
    }
    const scheduleWakeUp = createScheduleWakeUp(schedule, clock, {
      log: () => undefined,
      metric: (name) => metrics.push(name),
    })

    const isScheduled = await clock.run(
      clock.sleep(atSeconds * 1000).then(() => scheduleWakeUp(0, deadlineAfter(clock, 45_000))),
    )

    expect({ isScheduled, minutes: [...requestedMinutes], metrics }).toEqual({
      isScheduled: !fails,
      minutes,
      metrics: fails ? ['WakeUpsFailed'] : [],
    })
  },
)
