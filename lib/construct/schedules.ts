import { Duration, Stack } from 'aws-cdk-lib'
import { PolicyDocument, PolicyStatement, Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import type { IFunction } from 'aws-cdk-lib/aws-lambda'
import { Schedule, ScheduleExpression, ScheduleTargetInput, TimeWindow } from 'aws-cdk-lib/aws-scheduler'
import { LambdaInvoke } from 'aws-cdk-lib/aws-scheduler-targets'
import type { Construct } from 'constructs'
import type { Profile } from '../../src/config/settings.js'
import { keepActiveEvent } from '../../src/core/model/invocation.js'
import type { Timing } from '../props/timing.js'

type ScheduledFunctions = Readonly<Record<'relay' | 'monitor' | 'cleanup', { readonly function: IFunction }>>

export interface ScheduleOptions {
  readonly description: string
  readonly expression: ScheduleExpression
  readonly target: IFunction
  /** @default - Scheduler's own event */
  readonly input?: ScheduleTargetInput
  /** The relay profile. Failed invocations are only retried with `on-demand`. */
  readonly profile?: Profile
}

/** Creates the schedules of the relay, the monitor and the cleanup. */
export function createOutboxSchedules(
  scope: Construct,
  installation: string,
  { relay, monitor, cleanup }: ScheduledFunctions,
  { profile, tick, relays }: Timing,
): readonly Schedule[] {
  const schedules: Schedule[] = []
  const addSchedule = (id: string, label: string, target: IFunction, interval: Duration): void => {
    const description = `Outbox ${installation}: ${label}`
    const expression = buildScheduleExpression(profile, interval)
    schedules.push(createSchedule(scope, id, { description, expression, target, profile }))
  }

  // With `on-demand`, the relay schedules the monitor, so every scheduled invocation also verifies that wake-ups work.
  if (profile !== 'on-demand') {
    addSchedule('MonitorSchedule', 'monitor', monitor.function, tick)
  }

  for (let number = 1; number <= relays; number++) {
    const id = number === 1 ? 'RelaySchedule' : `RelaySchedule${number}`
    addSchedule(id, `relay ${number} of ${relays}`, relay.function, tick)
  }

  const cleanupInterval = profile === 'on-demand' ? tick : Duration.hours(1)
  addSchedule('CleanupSchedule', 'cleanup', cleanup.function, cleanupInterval)
  return schedules
}

/**
 * Creates a schedule without retries. Scheduler's defaults (185 retries over 24 hours) would queue invocations during
 * an outage and send them all afterward. Only the `on-demand` profile retries because its next invocation may be hours
 * away.
 */
export function createSchedule(scope: Construct, id: string, props: ScheduleOptions): Schedule {
  const { functionArn } = props.target
  // Create the role explicitly because the CDK's default role could also invoke every version and alias of the
  // function.
  const role = new Role(scope, `${id}Role`, {
    assumedBy: createSchedulerPrincipal(scope),
    inlinePolicies: {
      Invoke: new PolicyDocument({
        statements: [new PolicyStatement({ actions: ['lambda:InvokeFunction'], resources: [functionArn] })],
      }),
    },
  })

  return new Schedule(scope, id, {
    description: props.description,
    schedule: props.expression,
    timeWindow: TimeWindow.off(),
    target: new LambdaInvoke(props.target, {
      role: role.withoutPolicyUpdates(),
      input: props.input,
      ...(props.profile === 'on-demand'
        ? { maxEventAge: Duration.hours(1) }
        : { retryAttempts: 0, maxEventAge: Duration.minutes(1) }),
    }),
  })
}

export function createSchedulerPrincipal(scope: Construct): ServicePrincipal {
  return new ServicePrincipal('scheduler.amazonaws.com', {
    conditions: { StringEquals: { 'aws:SourceAccount': Stack.of(scope).account } },
  })
}

/**
 * Invokes a function daily with a no-op event. If a function in a VPC is idle for 14 days, Lambda reclaims its network
 * interface and the next invocation fails.
 */
export function keepActive(scope: Construct, installation: string, target: IFunction): Schedule {
  return createSchedule(scope, 'KeepActive', {
    description: `Outbox ${installation}: keeps an idle function in the VPC active`,
    expression: ScheduleExpression.rate(Duration.days(1)),
    target,
    input: ScheduleTargetInput.fromObject(keepActiveEvent),
  })
}

/**
 * Unless the profile is `continuous`, all schedules are aligned to the clock so that the cluster resumes once for all
 * of them.
 */
export function buildScheduleExpression(profile: Profile, period: Duration): ScheduleExpression {
  if (profile === 'continuous') {
    return ScheduleExpression.rate(period)
  }

  const minutes = period.toMinutes()
  if (minutes > 60) {
    return ScheduleExpression.cron({ minute: '0', hour: minutes === 1440 ? '0' : `0/${minutes / 60}` })
  }
  return ScheduleExpression.cron({ minute: minutes === 60 ? '0' : `0/${minutes}` })
}
