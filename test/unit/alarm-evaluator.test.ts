import { describe, expect, it } from 'vitest'
import {
  datapoints,
  evaluate,
  watch,
  type AlarmState,
  type Datapoint,
  type Evaluation,
} from '../support/deployment/alarm-evaluator.js'

const treatments = ['missing', 'ignore', 'breaching', 'notBreaching'] as const

/** Parses the user guide's notation, oldest first: 0 is within the threshold, X is breaching and - is missing. */
const parseDatapoints = (diagram: string): readonly Datapoint[] =>
  diagram.split(' ').map((point) => (point === '-' ? null : point === 'X' ? 2 : 0))

const buildAlarm = (DatapointsToAlarm: number, TreatMissingData: Evaluation['TreatMissingData']): Evaluation => ({
  Threshold: 1,
  ComparisonOperator: 'GreaterThanThreshold',
  EvaluationPeriods: 3,
  DatapointsToAlarm,
  TreatMissingData,
})

const evaluateTreatments = (
  datapointsToAlarm: number,
  diagram: string,
  previousState: AlarmState,
): readonly AlarmState[] =>
  treatments.map((treatment) =>
    evaluate(buildAlarm(datapointsToAlarm, treatment), parseDatapoints(diagram), previousState),
  )

describe('the CloudWatch alarm simulator', () => {
  // 'INSUFFICIENT_DATA' in the second column means that the previous state is retained.
  it.each<[number, string, readonly [AlarmState, AlarmState, AlarmState, AlarmState]]>([
    [3, '0 - X - X', ['OK', 'OK', 'OK', 'OK']],
    [3, '0 - - - -', ['OK', 'OK', 'OK', 'OK']],
    [3, '- - - - -', ['INSUFFICIENT_DATA', 'INSUFFICIENT_DATA', 'ALARM', 'OK']],
    [3, '0 X X - X', ['ALARM', 'ALARM', 'ALARM', 'ALARM']],
    [3, '- - X - -', ['ALARM', 'INSUFFICIENT_DATA', 'ALARM', 'OK']],
    [2, '0 - X - X', ['ALARM', 'ALARM', 'ALARM', 'ALARM']],
    [2, '0 0 X 0 X', ['ALARM', 'ALARM', 'ALARM', 'ALARM']],
    [2, '0 - X - -', ['OK', 'OK', 'ALARM', 'OK']],
    [2, '- - - - 0', ['OK', 'OK', 'ALARM', 'OK']],
    [2, '- - - X -', ['ALARM', 'INSUFFICIENT_DATA', 'ALARM', 'OK']],
  ])(
    'matches the CloudWatch user guide if %i of 3 datapoints must breach in "%s" (X is breaching, - is missing)',
    (datapointsToAlarm, diagram, expected) => {
      expect(evaluateTreatments(datapointsToAlarm, diagram, 'INSUFFICIENT_DATA')).toEqual(expected)
    },
  )

  it.each(['- - - - X', '- - - X -'])(
    'stays OK if 3 breaches are required and the only datapoint is a recent breach (%s)',
    (diagram) => {
      expect(evaluate(buildAlarm(3, 'missing'), parseDatapoints(diagram), 'OK')).toBe('OK')
    },
  )

  it('stays in ALARM without any data if TreatMissingData is "ignore"', () => {
    expect(evaluate(buildAlarm(3, 'ignore'), parseDatapoints('- - - - -'), 'ALARM')).toBe('ALARM')
  })
})

describe("a simulated alarm's threshold", () => {
  it.each([
    ['GreaterThanThreshold', 'OK', 'ALARM', 'OK'],
    ['GreaterThanOrEqualToThreshold', 'ALARM', 'ALARM', 'OK'],
    ['LessThanThreshold', 'OK', 'OK', 'ALARM'],
    ['LessThanOrEqualToThreshold', 'ALARM', 'OK', 'ALARM'],
  ] as const)('%s fires only for values that satisfy the comparison', (ComparisonOperator, at, above, below) => {
    const singlePeriodAlarm = { ...buildAlarm(1, 'missing'), EvaluationPeriods: 1, ComparisonOperator }

    expect([1, 2, 0].map((value) => evaluate(singlePeriodAlarm, [value], 'OK'))).toEqual([at, above, below])
  })
})

describe("a simulated alarm's datapoints", () => {
  const values = [
    { atSeconds: 0, value: 3 },
    { atSeconds: 59, value: 5 },
    { atSeconds: 120, value: 1 },
  ]

  it.each([
    ['Sum', [8, null, 1]],
    ['Maximum', [5, null, 1]],
    ['Minimum', [3, null, 1]],
    ['Average', [4, null, 1]],
    ['SampleCount', [2, null, 1]],
  ] as const)('contain the %s of each complete period, or null if nothing was emitted', (Statistic, expected) => {
    expect(datapoints({ Statistic, Period: 60 }, values, 185, 3)).toEqual(expected)
  })

  it('use a window that slides every minute if the period is longer than a minute', () => {
    const getDatapointsAt = (now: number) => datapoints({ Statistic: 'SampleCount', Period: 300 }, values, now, 2)

    expect(getDatapointsAt(60)).toEqual([null, 2])
    expect(getDatapointsAt(359)).toEqual([null, 3])
    expect(getDatapointsAt(360)).toEqual([2, 1])
    expect(getDatapointsAt(480)).toEqual([3, null])
  })

  it('exclude the unfinished period', () => {
    expect(datapoints({ Statistic: 'Sum', Period: 60 }, values, 179, 2)).toEqual([8, null])
  })
})

describe('watching a simulated alarm', () => {
  it('reports each change of state once, in order', () => {
    const definition = {
      ...buildAlarm(2, 'notBreaching'),
      Namespace: 'N',
      MetricName: 'M',
      Dimensions: [],
      Statistic: 'Maximum',
      Period: 60,
    } as const
    const values = [0, 2, 2, 0, 0].map((value, index) => ({ atSeconds: index * 60, value }))

    expect(watch(definition, values, { from: 60, to: 360, extra: 2 })).toEqual([
      'INSUFFICIENT_DATA',
      'OK',
      'ALARM',
      'OK',
    ])
  })
})
