// These values are untyped because only the provider's schemas describe them. A wrong name fails the comparison.
/* oxlint-disable typescript/no-unsafe-argument, typescript/no-unsafe-assignment */
/* oxlint-disable typescript/no-unsafe-member-access, typescript/no-unsafe-return */
import {
  byFunction,
  type Deployment,
  flattenGrants,
  type PolicyDocument,
  readEnvironment,
  type Role,
  sorted,
} from './deployment.js'
import { restoreRuntime } from './module-copy.js'
import type { PlannedResource } from './offline-plan.js'

type Values = PlannedResource['values']

/** The provider writes an absent value as null or as an empty string. */
const emptyToUndefined = <Value>(value: Value | null | ''): Value | undefined =>
  value === null || value === '' ? undefined : value
const parsePolicy = ({ policy }: Values): PolicyDocument => JSON.parse(policy) as PolicyDocument

/** Reads the planned resources for one module call. Their names start with `name`. */
export function readPlannedDeployment(resources: readonly PlannedResource[], name: string): Deployment {
  const listResources = (type: string): Values[] =>
    resources.filter((resource) => resource.type === `aws_${type}`).map(({ values }) => values)
  const findFunctionResource = (type: string, key: string): Values | undefined =>
    listResources(type).find((resource) => resource.function_name === `${name}-${key}`)
  const getFunction = (key: string): Values => findFunctionResource('lambda_function', key)!

  function readRole(arn: string): Role {
    const role = listResources('iam_role').find((candidate) => candidate.arn === arn)!
    return {
      trust: flattenGrants([JSON.parse(role.assume_role_policy) as PolicyDocument]),
      boundary: emptyToUndefined(role.permissions_boundary),
      grants: flattenGrants(
        listResources('iam_role_policy')
          .filter((policy) => policy.role === role.name)
          .map(parsePolicy),
      ),
    }
  }

  const readSecret = (arn: string): string =>
    listResources('secretsmanager_secret_version').find((version) => version.secret_id === arn)!.secret_string

  return {
    functions: byFunction((key) => {
      const lambda = getFunction(key)
      const invoke = findFunctionResource('lambda_function_event_invoke_config', key)!
      const logs = lambda.logging_config[0].log_group
      const [network] = lambda.vpc_config

      return {
        description: lambda.description,
        runtime: [restoreRuntime(lambda.runtime), lambda.architectures, lambda.handler],
        timeout: lambda.timeout,
        memory: lambda.memory_size,
        concurrency: lambda.reserved_concurrent_executions === -1 ? undefined : lambda.reserved_concurrent_executions,
        isTraced: lambda.tracing_config[0].mode === 'Active',
        recursion: findFunctionResource('lambda_function_recursion_config', key)?.recursive_loop,
        logs: [logs, listResources('cloudwatch_log_group').find((group) => group.name === logs)!.retention_in_days],
        subnets: network && sorted(network.subnet_ids),
        securityGroups: network && sorted(network.security_group_ids),
        deadLetters: lambda.dead_letter_config[0]?.target_arn,
        retries: [invoke.maximum_retry_attempts, invoke.maximum_event_age_in_seconds],
        onFailure: invoke.destination_config[0]?.on_failure[0].destination,
        tags: lambda.tags ?? {},
      }
    }),
    environments: byFunction((key) => readEnvironment(key, getFunction(key).environment[0].variables, readSecret)),
    permissions: byFunction((key) => readRole(getFunction(key).role)),
    schedules: sorted(
      listResources('scheduler_schedule').map(
        ({ description, schedule_expression, flexible_time_window, target: [target] }) => ({
          description,
          expression: schedule_expression,
          window: flexible_time_window[0].mode,
          target: target.arn,
          input: emptyToUndefined(target.input),
          retries: [target.retry_policy[0].maximum_retry_attempts, target.retry_policy[0].maximum_event_age_in_seconds],
          role: readRole(target.role_arn),
        }),
      ),
    ),
    alarms: sorted(
      listResources('cloudwatch_metric_alarm')
        .filter((alarm) => alarm.actions_enabled)
        .map((alarm) => ({
          description: alarm.alarm_description,
          metric: [alarm.namespace, alarm.metric_name, alarm.statistic, alarm.period],
          dimensions: alarm.dimensions,
          condition: [alarm.comparison_operator, alarm.threshold, alarm.datapoints_to_alarm, alarm.evaluation_periods],
          missingData: alarm.treat_missing_data,
          actions: [alarm.alarm_actions, alarm.ok_actions],
        })),
    ),
    rotation: {
      keys: sorted(
        listResources('secretsmanager_secret').map(({ arn, kms_key_id }) => [arn, emptyToUndefined(kms_key_id)]),
      ),
      schedules: sorted(
        listResources('secretsmanager_secret_rotation').map((rotation) => [
          rotation.secret_id,
          rotation.rotation_lambda_arn,
          rotation.rotation_rules[0].automatically_after_days,
          rotation.rotate_immediately,
        ]),
      ),
      callers: listResources('lambda_permission').map((permission) => [
        permission.function_name,
        permission.action,
        permission.principal,
        permission.source_account,
      ]),
    },
    notifications: {
      queues: listResources('sqs_queue').map((queue) => [
        queue.message_retention_seconds,
        queue.sqs_managed_sse_enabled,
      ]),
      policies: flattenGrants(
        [...listResources('sqs_queue_policy'), ...listResources('sns_topic_policy')].map(parsePolicy),
      ),
      subscriptions: listResources('sns_topic_subscription').map(({ topic_arn, protocol, endpoint }) => [
        topic_arn,
        protocol,
        endpoint,
      ]),
    },
    openings: sorted(
      listResources('vpc_security_group_ingress_rule')
        .filter((rule) => rule.referenced_security_group_id === 'sg-functions')
        .map((rule) => `${rule.security_group_id}:${rule.from_port}-${rule.to_port}`),
    ),
  }
}
