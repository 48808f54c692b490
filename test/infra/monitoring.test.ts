import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { alarmCatalog, type AlarmName, onDemandAlarms } from '../../lib/monitoring/alarm-catalog.js'
import { metricCatalog, metricNamespace, debeziumMetrics } from '../../src/telemetry/metrics.js'
import { evaluate, type AlarmDefinition } from '../support/deployment/alarm-evaluator.js'
import { listDimensionNames } from '../support/telemetry/dimension-names.js'
import { exampleTemplate, getResourcesByType, type Resource } from './synthesis.js'

interface AlarmProperties extends AlarmDefinition {
  readonly AlarmDescription: unknown
  readonly AlarmActions: readonly unknown[]
  readonly OKActions: readonly unknown[]
  readonly Metrics?: unknown
}

const consumers = { stock: ['OrderPlaced'] }
const fullConfig = { canary: 'on', dashboard: 'on', alarms: { consumers } }
const template = exampleTemplate(fullConfig)
const destinations = ['bus', 'billing', 'shipping']
const toAlarmName = (id: string): AlarmName => {
  const [, name = ''] = /^Outbox(\w+?)Alarm/.exec(id) ?? []
  return `${name.charAt(0).toLowerCase()}${name.slice(1)}` as AlarmName
}
const getAlarms = (from = template) =>
  Object.entries(getResourcesByType(from, 'AWS::CloudWatch::Alarm')).map(
    ([id, resource]) => [toAlarmName(id), resource as Resource & { readonly Properties: AlarmProperties }] as const,
  )
const alarms = getAlarms()
/** Consumer, replication slot and `on-demand` alarms are tested in separate files. */
const relayAlarms = Object.keys(alarmCatalog).filter(
  (name) =>
    name !== 'consumerFailing' &&
    name !== 'consumerLag' &&
    name !== 'deadLetters' &&
    name !== 'droppedEvents' &&
    name !== 'debeziumLogDown' &&
    !name.startsWith('replicationSlot') &&
    !onDemandAlarms.some((alarmName) => alarmName === name),
)

/** The built-in Lambda metrics that the alarms and the dashboard use. */
const lambdaMetrics = ['Invocations', 'Errors', 'Throttles', 'Duration']

/** Renders a template value as text, with `<reference>` for each part that CloudFormation resolves. */
function renderText(value: unknown): string {
  if (typeof value === 'string') {
    return value
  }
  const join = (value as { readonly 'Fn::Join'?: readonly [string, readonly unknown[]] })['Fn::Join']
  return join === undefined ? '<reference>' : join[1].map(renderText).join(join[0])
}

describe('CloudWatch alarms', () => {
  it('the stack has a backlog alarm per destination, a lag alarm per queue and one of every other alarm', () => {
    const count = (name: string) => (name === 'backlogAge' ? destinations.length : 1)
    const expected = relayAlarms.flatMap((name) => Array<string>(count(name)).fill(name))
    expected.push('consumerLag', 'consumerLag')

    expect(alarms.map(([name]) => name).sort()).toEqual(expected.sort())
  })

  it("each alarm's runbook section is named after the alarm", () => {
    const anchors = Object.values(alarmCatalog).map(({ section }) => section.toLowerCase().replaceAll(' ', '-'))

    expect(anchors).toEqual(
      Object.keys(alarmCatalog).map((name) => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)),
    )
  })

  it.each(alarms)('%s notifies the alarm topic on ALARM and OK and sets TreatMissingData', (_, { Properties }) => {
    const { AlarmActions, OKActions, TreatMissingData, Metrics } = Properties

    expect(AlarmActions).toEqual([{ Ref: expect.stringMatching(/^OutboxAlarmTopic/) as string }])
    expect(OKActions).toEqual(AlarmActions)
    expect(['breaching', 'notBreaching', 'ignore']).toContain(TreatMissingData)
    // Avoid metric math because some emulators can't deploy it.
    expect(Metrics).toBeUndefined()
  })

  it.each(alarms)(
    'the description of %s has an explanation, a command and a runbook section in under 900 characters',
    (name, { Properties }) => {
      const text = renderText(Properties.AlarmDescription)

      expect(text).toMatch(
        /^Outbox orders: .+\. First command: .+\. Then see docs\/operate\/runbook\.md, section ".+"$/,
      )
      expect(text).toContain(`section "${alarmCatalog[name].section}"`)
      expect(text).not.toMatch(/<(?!reference>)/)
      expect(text.length).toBeLessThan(900)
    },
  )

  it('CLI commands in descriptions include --schema if the schema is not the default', () => {
    const commands = getAlarms(exampleTemplate({ ...fullConfig, schema: 'billing' })).map(([name, { Properties }]) => {
      const [, command = ''] = /First command: (.+)\. Then /.exec(renderText(Properties.AlarmDescription)) ?? []
      return [name, command] as const
    })
    const cliCommands = commands.filter(([, command]) => command.startsWith('npx --no-install aurora-outbox-relay '))

    expect(cliCommands).toContainEqual(['failedEvents', 'npx --no-install aurora-outbox-relay status --schema billing'])
    for (const [name, command] of commands) {
      expect(command.endsWith(' --schema billing'), name).toBe(
        command.startsWith('npx --no-install aurora-outbox-relay '),
      )
    }
  })

  it('descriptions and the dashboard link to alarms.runbookUrl', () => {
    const runbookUrl = 'https://example.com/outbox/runbook'
    const template = exampleTemplate({ ...fullConfig, alarms: { runbookUrl } })

    for (const { Properties } of Object.values(getResourcesByType(template, 'AWS::CloudWatch::Alarm'))) {
      expect(renderText(Properties.AlarmDescription)).toMatch(
        / Then see section "[\w ]+" of https:\/\/example.com\/outbox\/runbook#[a-z-]+$/,
      )
    }
    for (const { Properties } of Object.values(getResourcesByType(template, 'AWS::CloudWatch::Dashboard'))) {
      expect(JSON.stringify(Properties.DashboardBody)).toContain(`[the runbook](${runbookUrl})`)
    }
  })

  const watchedSchedule = {
    relaySilent: 'Relay',
    monitorSilent: 'Monitor',
    cleanupOverdue: 'Cleanup',
    canaryMissing: 'Canary',
  } as const
  it('an alarm that treats missing data as breaching is created after the schedule that it monitors', () => {
    const silent = alarms.filter(([, { Properties }]) => Properties.TreatMissingData === 'breaching')

    expect(silent.map(([name]) => name).sort()).toEqual(Object.keys(watchedSchedule).sort())
    for (const [name, { DependsOn }] of silent) {
      const idPrefix = `Outbox${watchedSchedule[name as keyof typeof watchedSchedule]}Schedule`
      expect(DependsOn, name).toContainEqual(expect.stringMatching(`^${idPrefix}`))
    }
  })

  it.each(['backlogAge', 'unroutedAge', 'failedEvents', 'suspectedEvents'])(
    '%s keeps its state when its metric has no data',
    (name) => {
      const [, { Properties }] = alarms.find(([alarmName]) => alarmName === name)!
      const silence = [null, null, null]

      expect(evaluate(Properties, silence, 'ALARM')).toBe('ALARM')
      expect(evaluate(Properties, silence, 'OK')).toBe('OK')
    },
  )

  it.each(alarms.filter(([name]) => name !== 'consumerLag'))(
    '%s watches an emitted metric with the right dimensions',
    (_, { Properties }) => {
      const { Namespace, MetricName, Dimensions } = Properties
      const dimensions = Dimensions.map(({ Name }) => Name).sort()
      if (Namespace === 'AWS/Lambda') {
        expect(lambdaMetrics).toContain(MetricName)
        expect(dimensions).toEqual(['FunctionName'])
        return
      }

      expect(Namespace).toBe(metricNamespace)
      expect(Object.keys(metricCatalog)).toContain(MetricName)

      expect(dimensions).toEqual(listDimensionNames(MetricName as keyof typeof metricCatalog))
    },
  )

  it('each relay alarm has a test that fires and clears it', () => {
    const tests = readdirSync('test/infra')
      .filter((file) => /^alarms-of-\w+\.slow\.test\.ts$/.test(file))
      .map((file) => readFileSync(`test/infra/${file}`, 'utf8'))
      .join('\n')
    const testedAlarms = [...tests.matchAll(/expectStates\('(\w+)', \['OK', 'ALARM', 'OK'\]\)/g)].map(
      ([, name]) => name,
    )

    expect([...new Set(testedAlarms)].sort()).toEqual(relayAlarms.toSorted())
  })

  it('periods are derived from tickMinutes with the drain profile', () => {
    const drained = getAlarms(exampleTemplate({ ...fullConfig, profile: 'drain', tickMinutes: 20, alarms: {} }))
    const periods = drained
      .filter(([name]) => name !== 'cleanupOverdue')
      .map(([name, { Properties }]) => [name, Properties.Period])
    expect(Object.fromEntries(periods.filter(([, period]) => period !== 1200))).toEqual({
      backlogAge: 2520,
      consumerLag: 60,
      unroutedAge: 2520,
    })

    const findThreshold = (name: AlarmName) =>
      drained.find(([alarmName]) => alarmName === name)?.[1].Properties.Threshold
    expect(findThreshold('backlogAge')).toBe(2400)
  })
})

describe('the dashboard', () => {
  it('is not created by default', () => {
    exampleTemplate().resourceCountIs('AWS::CloudWatch::Dashboard', 0)
  })

  type Entry = readonly unknown[]
  interface Widget {
    readonly type: string
    readonly properties: {
      readonly metrics?: readonly Entry[]
      readonly alarms?: readonly unknown[]
      readonly title?: string
    }
  }
  const getDashboardBody = (from = template) => {
    const [dashboard] = Object.values(getResourcesByType(from, 'AWS::CloudWatch::Dashboard'))
    return renderText(dashboard?.Properties.DashboardBody)
  }
  const { widgets } = JSON.parse(getDashboardBody()) as { readonly widgets: readonly Widget[] }
  const metrics = widgets
    .flatMap(({ properties }) => properties.metrics ?? [])
    .filter(([first]) => typeof first === 'string')

  it('shows every catalog metric that no alarm covers, per destination where applicable', () => {
    const getDimensions = (entry: Entry) => entry.slice(2).filter((part) => typeof part === 'string')
    const graphedMetrics = metrics.map((entry) => [entry[0], entry[1], ...getDimensions(entry)].join(' '))
    const alarmMetrics = alarms.map(
      ([
        ,
        {
          Properties: { Namespace, MetricName, Dimensions },
        },
      ]) => [Namespace, MetricName, ...Dimensions.flatMap(({ Name, Value }) => [Name, String(Value)])].join(' '),
    )
    const all = new Set([...graphedMetrics, ...alarmMetrics].map((metric) => metric.split(' ').sort().join(' ')))
    const missing = Object.entries(metricCatalog).flatMap(([name, { byDestination, byConsumer, emittedBy }]) => {
      if (debeziumMetrics.includes(name) || name === 'WakeUpsFailed' || byConsumer === true) {
        return []
      }
      const metricDestinations = emittedBy === 'canary' ? ['bus'] : destinations
      const sets = byDestination
        ? metricDestinations.map((destination) => ['destination', destination, 'service', 'orders'])
        : [['service', 'orders']]
      return sets.map((set) => [metricNamespace, name, ...set].sort().join(' ')).filter((metric) => !all.has(metric))
    })

    expect(missing).toEqual([])
  })

  it('graphs only metrics from the metric catalog or from Lambda', () => {
    const unknown = metrics.filter(([namespace, name]) =>
      namespace === 'AWS/Lambda' ? !lambdaMetrics.includes(String(name)) : !Object.hasOwn(metricCatalog, String(name)),
    )

    expect(unknown).toEqual([])
  })

  it('shows every alarm', () => {
    expect(widgets.find(({ type }) => type === 'alarm')?.properties.alarms).toHaveLength(alarms.length)
  })

  it('has no empty graphs, which CloudWatch would reject', () => {
    expect(
      widgets.filter(({ type, properties }) => type === 'metric' && (properties.metrics ?? []).length === 0),
    ).toEqual([])
  })

  it('is the same at each synthesis', () => {
    expect(getDashboardBody(exampleTemplate(fullConfig))).toBe(getDashboardBody())
  })
})
