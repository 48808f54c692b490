import type { Duration } from 'aws-cdk-lib'
import {
  AlarmStatusWidget,
  Dashboard,
  GraphWidget,
  type Alarm,
  type IMetric,
  MathExpression,
  Stats,
  TextWidget,
} from 'aws-cdk-lib/aws-cloudwatch'
import type { IFunction } from 'aws-cdk-lib/aws-lambda'
import type { Construct } from 'constructs'
import type { MetricName } from '../../src/core/ports/index.js'
import { runbook } from './alarm-catalog.js'
import { buildDestinationMetric, buildMissedEventsMetric, buildOutboxMetric } from './metrics.js'

export interface OutboxDashboardProps {
  readonly installation: string
  /** The interval of the relay and the monitor, which is also the period of the graphs. */
  readonly tick: Duration
  /** The functions, by their labels on the dashboard. */
  readonly functions: Readonly<Record<string, IFunction>>
  /** The alarms to show from the start. */
  readonly alarms: readonly Alarm[]
  /** The URL of the runbook. It defaults to the path in the package. */
  readonly runbookUrl?: string | undefined
}

/** One third of the width of the dashboard's 24-column grid. */
const THIRD_WIDTH = 8
/** CloudWatch's limit for an alarm status widget. */
const MAX_ALARMS_PER_WIDGET = 100

/** Shows the alarms, the backlog, each destination's activity and the functions on one page. */
export class OutboxDashboard {
  readonly #props: OutboxDashboardProps
  readonly #dashboard: Dashboard
  /** The alarms of the last status widget, which reads this list at synthesis. */
  #alarms: Alarm[]
  readonly #ageGraph = createGraph('Backlog age (s)')
  readonly #deliveredGraph = createGraph('Delivered per second')
  readonly #latencyGraph = createGraph('Delivery latency, p50 and p99 (ms)')
  readonly #retriesGraph = createGraph('Retries and dropped headers')
  readonly #canaryGraph = createGraph('Canary age (s)')
  readonly #missedGraph = createGraph('Missed events')
  #destinationCount = 0
  #consumerCount = 0
  #canaryCount = 0

  constructor(scope: Construct, id: string, props: OutboxDashboardProps) {
    this.#props = props
    this.#alarms = [...props.alarms]

    const { installation, tick, functions, runbookUrl } = props
    const runbookLink =
      runbookUrl === undefined ? `${runbook} in the aurora-outbox-relay package` : `[the runbook](${runbookUrl})`
    const buildMetric = (name: MetricName, label: string, statistic: string) =>
      buildOutboxMetric(name, installation, { label, statistic, period: tick })
    const createLambdaGraph = (title: string, name: string, statistic: string) =>
      createGraph(
        title,
        Object.entries(functions).map(([label, handler]) => handler.metric(name, { statistic, period: tick, label })),
      )
    this.#ageGraph.addLeftMetric(buildMetric('UnroutedAge', 'without a route or destination', Stats.MAXIMUM))

    this.#dashboard = new Dashboard(scope, id)
    const rows = [
      [
        new TextWidget({
          markdown: `# Outbox ${installation}\nTo troubleshoot an alarm, see ${runbookLink}. To inspect and repair the outbox, run \`outbox console\`.`,
          width: THIRD_WIDTH,
          height: 4,
        }),
        new AlarmStatusWidget({ title: 'Alarms', alarms: this.#alarms, width: 2 * THIRD_WIDTH, height: 4 }),
      ],
      [
        this.#ageGraph,
        createGraph('Waiting events', [
          buildMetric('BacklogDepth', 'due', Stats.MAXIMUM),
          buildMetric('FailedEvents', 'failed', Stats.MAXIMUM),
          buildMetric('SuspectedEvents', 'suspected', Stats.MAXIMUM),
          buildMetric('HorizonHolders', 'long-running transactions', Stats.MAXIMUM),
        ]),
        this.#deliveredGraph,
      ],
      [this.#latencyGraph, this.#retriesGraph, createLambdaGraph('Invocations', 'Invocations', Stats.SUM)],
      [
        createLambdaGraph('Errors and timeouts', 'Errors', Stats.SUM),
        createLambdaGraph('Throttles', 'Throttles', Stats.SUM),
        createLambdaGraph('Duration, p99 (ms)', 'Duration', Stats.p(99)),
      ],
    ]
    for (const row of rows) {
      this.#dashboard.addWidgets(...row)
    }
  }

  /** Shows the state of an alarm. */
  addAlarm(alarm: Alarm): void {
    if (this.#alarms.length === MAX_ALARMS_PER_WIDGET) {
      this.#alarms = []
      this.#dashboard.addWidgets(
        new AlarmStatusWidget({ title: 'More alarms', alarms: this.#alarms, width: 3 * THIRD_WIDTH }),
      )
    }
    this.#alarms.push(alarm)
  }

  /** Adds a destination to the graphs. Colors are assigned in call order. */
  addDestination(name: string, backlogAlarm: Alarm): void {
    this.addAlarm(backlogAlarm)

    const { tick } = this.#props
    // Generate an ID because destination names aren't always valid identifiers in a metric math expression.
    const metricId = `delivered${++this.#destinationCount}`
    this.#deliveredGraph.addLeftMetric(
      new MathExpression({
        expression: `${metricId} / PERIOD(${metricId})`,
        usingMetrics: { [metricId]: this.#buildMetric(name, 'DeliveryLatency', name, Stats.SAMPLE_COUNT) },
        label: name,
        period: tick,
      }),
    )

    this.#ageGraph.addLeftMetric(this.#buildMetric(name, 'BacklogAge', name, Stats.MAXIMUM))
    this.#latencyGraph.addLeftMetric(this.#buildMetric(name, 'DeliveryLatency', `${name} p50`, Stats.p(50)))
    this.#latencyGraph.addLeftMetric(this.#buildMetric(name, 'DeliveryLatency', `${name} p99`, Stats.p(99)))
    this.#retriesGraph.addLeftMetric(this.#buildMetric(name, 'Retried', `${name} retried`, Stats.SUM))
    this.#retriesGraph.addRightMetric(this.#buildMetric(name, 'DroppedHeaders', `${name} headers dropped`, Stats.SUM))
  }

  /** Shows the latency of test events through a destination. */
  addCanary(destination: string, alarm: Alarm): void {
    this.addAlarm(alarm)
    // Add the graph with the first canary because CloudWatch rejects a graph without metrics.
    if (this.#canaryCount++ === 0) {
      this.#dashboard.addWidgets(this.#canaryGraph)
    }
    this.#canaryGraph.addLeftMetric(this.#buildMetric(destination, 'CanaryAge', destination, Stats.MAXIMUM))
  }

  /** Shows the events that a declared consumer has missed. */
  addConsumer(consumer: string, alarm: Alarm): void {
    this.addAlarm(alarm)
    if (this.#consumerCount++ === 0) {
      this.#dashboard.addWidgets(this.#missedGraph)
    }

    const { installation, tick: period } = this.#props
    const options = { statistic: Stats.MAXIMUM, period, label: consumer }
    this.#missedGraph.addLeftMetric(buildMissedEventsMetric(installation, consumer, options))
  }

  #buildMetric(destination: string, name: MetricName, label: string, statistic: string): IMetric {
    const { installation, tick: period } = this.#props
    return buildDestinationMetric(name, installation, destination, { statistic, period, label })
  }
}

function createGraph(title: string, left: readonly IMetric[] = []): GraphWidget {
  return new GraphWidget({ title, left: [...left], width: THIRD_WIDTH, leftYAxis: { min: 0 }, rightYAxis: { min: 0 } })
}
