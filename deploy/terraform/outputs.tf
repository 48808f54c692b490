output "function_names" {
  description = "The names of the functions, keyed by relay, helper, monitor, cleanup and migrate."
  value       = { for key, function in local.functions : key => function.function_name }
}

output "function_arns" {
  description = "The ARNs of the functions. A service that invokes the relay needs lambda:InvokeFunction on it."
  value       = { for key, function in local.functions : key => function.arn }
}

output "role_names" {
  description = "The names of the functions' IAM roles, for attaching your own policies. The helper function uses the relay's role."
  value       = { for key, role in aws_iam_role.function : key => role.name }
}

output "role_arns" {
  description = "The ARNs of the functions' IAM roles. If a destination is in another account, its policy must allow the relay's role."
  value       = { for key, role in aws_iam_role.function : key => role.arn }
}

output "log_group_names" {
  description = "The names of the functions' log groups. The helper function writes to the relay's log group."
  value       = { for key, group in aws_cloudwatch_log_group.function : key => group.name }
}

output "user_secret_arns" {
  description = "The ARNs of the secrets that contain the database credentials for the relay, monitor and cleanup functions."
  value       = local.user_secret_arns
}

output "security_group_id" {
  description = "The ID of the security group that the module creates for the functions. Null if network isn't set."
  value       = one(aws_security_group.functions[*].id)
}

output "alarm_topic_arn" {
  description = "The ARN of the topic that the module creates for alarms. Subscribe to it to receive notifications. Null if you specify alarm_topic_arns."
  value       = one(aws_sns_topic.alarms[*].arn)
}

output "alarm_arns" {
  description = "The ARNs of all alarms, keyed by alarm name."
  value       = { for alarm in local.alarms : alarm.alarm_name => alarm.arn }
}

output "failed_invocations_queue_url" {
  description = "The URL of the queue that retains records of failed function invocations for 14 days."
  value       = aws_sqs_queue.failed_invocations.url
}
