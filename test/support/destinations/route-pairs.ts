// The routes that both `routing()` and the Terraform module must refuse or accept.
import type { OnFailure, Route } from '../../../src/core/model/route.js'

interface RoutePair {
  readonly routes: readonly [Route, Route]
  readonly isRefused: boolean
}

const patterns: readonly (readonly [first: string, later: string, isRefused: boolean])[] = [
  ['Order*', 'Order', true],
  ['Order*', 'OrderItem*', true],
  ['*.v?', 'order.*.v2', true],
  ['Order*', 'Order*', true],
  ['Paid', 'Paid', true],
  ['Box?', 'Box📦', true],
  ['[a-z]+(\\|^$){1}*', '[a-z]+(\\|^$){1}.v1', true],
  ['OrderPaid', 'Order*', false],
  ['Order*', '*Paid', false],
  ['Order?', 'Order*', false],
  ['order.*', 'orders', false],
  ['order*', 'OrderPaid', false],
  // A backtracking regular expression would never finish.
  [`${'*a'.repeat(30)}b`, 'a'.repeat(100), false],
]

const policies: readonly (readonly [first: OnFailure | undefined, later: OnFailure | undefined, isRefused: boolean])[] =
  [
    [undefined, undefined, false],
    [undefined, 'block', false],
    ['skip', undefined, false],
    [undefined, 'skip', true],
    ['skip', 'block', true],
  ]

/** The later route adds a destination in the first group, and can only change `onFailure` in the second. */
export const routePairs: readonly RoutePair[] = [
  ...patterns.map(([first, later, isRefused]): RoutePair => ({
    routes: [
      { eventType: first, to: 'bus' },
      { eventType: later, to: 'billing' },
    ],
    isRefused,
  })),
  ...policies.map(([first, later, isRefused]): RoutePair => ({
    routes: [
      { eventType: 'Order*', to: ['bus', 'billing'], onFailure: first },
      { eventType: 'OrderPaid', to: 'bus', onFailure: later },
    ],
    isRefused,
  })),
]
