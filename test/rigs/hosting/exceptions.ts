// The problems that we expect. A limit of the constructs must also be in docs/reference/constructs.md.
import { type Combination, formatCombination } from './combinations.js'

interface Exception {
  readonly reason: string
  /** Matches `<app> <placement> <habit>`. */
  readonly combination: RegExp
  readonly problem: RegExp
}

const exceptions: readonly Exception[] = [
  {
    reason: 'An imported cluster already exists, so the app has none of its resources.',
    combination: / (imported|exported)Cluster$/,
    problem: /^does not wait for the database/,
  },
  {
    reason: 'One host name in two accounts might be one server.',
    combination: /^direct stages importedCluster$/,
    problem: /^warning: schemaMayCollide$/,
  },
  {
    reason: 'An administrator grants the permissions of precreated roles.',
    combination: / precreatedRoles$/,
    problem: /^lost grant: \S*(Role|Policy|User)\S*\/Resource /,
  },
  {
    reason: "The proxy's role reads the user's secret.",
    combination: / proxy(AfterUser)?$/,
    problem: /^new grant: Proxy\/IAMRole\//,
  },
  {
    reason:
      'A queue in another account allows the relay in its policy, and the CDK adds a role that reads its outputs.',
    combination: / otherAccount$/,
    problem: /^new grant: Billing\/Policy\/Resource Allow sqs:|^new grant: \S*GetStackOutput/,
  },
  {
    reason: "Documented limit: up to CDK 2.278, a nested stack can't refer to a queue in another account.",
    combination: / nested(Siblings)? otherAccount$/,
    problem: /^throws: Stack .* cannot reference \{Remote\/Billing/,
  },
  {
    reason: "Documented limit: an alarm for a queue in a writer's stack can form a cycle.",
    combination: / (stacks|agnosticStacks|nestedSiblings) queueAlarm$/,
    problem:
      /^throws: .*OwnDeadLetters.* (would create a cyclic reference|creates a circular dependency)|^a template has a cycle$/,
  },
  {
    reason: 'The CDK adds resources that copy references and artifacts between regions.',
    combination: / otherRegion$/,
    problem: /^new grant: \S*CrossRegion/,
  },
]

export function isExpected(combination: Combination, problem: string): boolean {
  const name = formatCombination(combination)
  return exceptions.some((exception) => exception.combination.test(name) && exception.problem.test(problem))
}
