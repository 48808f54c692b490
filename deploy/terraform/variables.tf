# Settings shared with the configuration file are in generated-variables.tf.

variable "database" {
  description = "The name of the database your service writes events to."
  type        = string
  nullable    = false
}

variable "master_secret_arn" {
  description = "The secret for the master user or a user with the same permissions. Only the migrate function reads it."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex(local.arn_patterns.master_secret, var.master_secret_arn))
    error_message = "master_secret_arn must be the ARN of a secret, complete with its six-character suffix (arn:aws:secretsmanager:<region>:<account>:secret:<name>-AbCdEf)."
  }
}

variable "master_secret_key_arn" {
  description = "The customer managed KMS key that encrypts the master user's secret. Default: the AWS managed key."
  type        = string
  default     = null

  validation {
    condition     = var.master_secret_key_arn == null || can(regex(local.arn_patterns.key, var.master_secret_key_arn))
    error_message = "master_secret_key_arn must be the ARN of a KMS key (arn:aws:kms:<region>:<account>:key/<id>)."
  }
}

variable "cluster_arn" {
  description = "An Aurora cluster with the Data API enabled. Required unless connection is \"direct\"."
  type        = string
  default     = null

  validation {
    condition     = var.connection == "direct" || can(regex(local.arn_patterns.cluster, var.cluster_arn))
    error_message = "cluster_arn must be the ARN of an Aurora cluster (arn:aws:rds:<region>:<account>:cluster:<name>), unless connection is \"direct\". Received: ${jsonencode(var.cluster_arn)}."
  }
}

variable "endpoint" {
  description = <<-EOT
    The address of the database. It is required unless connection is "data-api". The engine is "postgres" or "mysql", and the host
    is the writer endpoint, which must match the server's certificate. The module opens the security groups for the functions.
  EOT
  type = object({
    engine             = string
    host               = string
    port               = optional(number)
    security_group_ids = optional(list(string), [])
  })
  default = null

  validation {
    condition     = var.endpoint != null || var.connection == "data-api"
    error_message = "endpoint is missing, but connection is \"${var.connection}\". Add the database's engine and host."
  }

  validation {
    condition     = contains(keys(local.default_ports), try(var.endpoint.engine, "postgres"))
    error_message = "endpoint.engine must be \"postgres\" or \"mysql\", even for Aurora. Received: ${try(jsonencode(var.endpoint.engine), "")}."
  }

  validation {
    condition     = var.endpoint == null || can(regex(local.host_pattern, var.endpoint.host))
    error_message = "endpoint.host must be a host name, without a scheme or port. For an aws_db_instance, use its address."
  }
}

variable "proxy" {
  description = <<-EOT
    An RDS Proxy for the database in endpoint. Add the secrets from the user_secret_arns output to the proxy. The module allows
    the functions to connect to the proxy's security groups. Omit any group that's also in endpoint with the same port.
  EOT
  type = object({
    host               = string
    security_group_ids = optional(list(string), [])
  })
  default = null

  validation {
    condition     = var.proxy == null || (var.connection == "direct" && var.network != null)
    error_message = "proxy is set, so connection must be \"direct\", and network must be set."
  }

  validation {
    condition     = var.proxy == null || can(regex(local.host_pattern, var.proxy.host))
    error_message = "proxy.host must be a host name, without a scheme or port."
  }
}

variable "network" {
  description = <<-EOT
    The VPC and private subnets to run the functions in. Default: none. The functions get a new security group that allows
    all outbound traffic. If you set security_group_ids, those groups are also attached, and the new group reaches only the database and the brokers.
  EOT
  type = object({
    vpc_id             = string
    subnet_ids         = list(string)
    security_group_ids = optional(list(string), [])
  })
  default = null

  validation {
    condition     = try(length(var.network.subnet_ids) >= 1 && length(var.network.subnet_ids) <= 16, var.network == null)
    error_message = "network.subnet_ids must contain 1 to 16 subnets."
  }

  validation {
    condition     = try(length(var.network.security_group_ids), 0) <= 4
    error_message = "network.security_group_ids must contain at most 4 groups because Lambda allows 5 and the module adds one."
  }
}

variable "destinations" {
  description = <<-EOT
    Existing queues, topics, buses, brokers and webhooks by name, written as in the configuration file. For example:
    { orders = { type = "sqs", queueArn = aws_sqs_queue.orders.arn } }
  EOT
  type        = any
  nullable    = false

  validation {
    condition     = try(length(keys(var.destinations)), 0) > 0
    error_message = "destinations must be an object with at least one destination."
  }

  validation {
    condition     = alltrue([for name in try(keys(var.destinations), []) : can(regex(local.destination_name.pattern, name))])
    error_message = "The name of a destination ${local.destination_name.must}. Received: ${jsonencode([for name in try(keys(var.destinations), []) : name if !can(regex(local.destination_name.pattern, name))])}."
  }

  validation {
    condition     = alltrue([for name in try(keys(var.destinations), []) : can(local.destination_rules[var.destinations[name].type])])
    error_message = "The type of ${join(" and ", [for name in try(keys(var.destinations), []) : "destinations.${name}" if !can(local.destination_rules[var.destinations[name].type])])} must be one of ${jsonencode(keys(local.destination_rules))}."
  }
}

variable "routes" {
  description = <<-EOT
    The destinations of each event type, written as in the configuration file. The first match applies. For example:
    [{ eventType = "Order*", to = ["orders", "bus"], onFailure = "block" }]. Default: everything goes to the only destination.
  EOT
  type        = any
  default     = null

  validation {
    condition     = var.routes != null || try(length(keys(var.destinations)), 0) <= 1
    error_message = "routes is missing. With multiple destinations, events that do not specify one need a route. Add one, or use [] if every event specifies its destination."
  }

  validation {
    condition     = var.routes == null || can(concat(var.routes, []))
    error_message = "routes must be a list, such as [{ eventType = \"*\", to = \"orders\" }]."
  }
}

variable "alarm_topic_arns" {
  description = "Existing topics that every alarm notifies. Their policies and keys must allow CloudWatch. Default: a new, unencrypted topic."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(var.alarm_topic_arns) == 0 || var.alarm_email == null
    error_message = "alarm_email is set, but so is alarm_topic_arns. Remove alarm_email and subscribe the address to one of those topics."
  }

  validation {
    condition     = !anytrue([for arn in var.alarm_topic_arns : endswith(arn, ".fifo")])
    error_message = "alarm_topic_arns contains a FIFO topic, which CloudWatch does not support. Use a standard topic."
  }
}

variable "settings_secrets" {
  description = "The number of secrets per function for storing destinations and routes that exceed Lambda's 4 kB environment limit. An error tells you when to increase it."
  type        = number
  default     = 0
  nullable    = false

  validation {
    condition     = contains(range(11), var.settings_secrets)
    error_message = "settings_secrets must be a whole number from 0 to 10. Received: ${var.settings_secrets}."
  }
}

variable "environment_variables" {
  description = "Additional environment variables for all functions, such as HTTPS_PROXY. They are stored in the state."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "name" {
  description = "The prefix for all resource names. Changing it replaces the resources. Default: outbox-<installation>."
  type        = string
  default     = null

  validation {
    condition     = can(regex("^[A-Za-z0-9][A-Za-z0-9_-]{0,49}$", coalesce(var.name, "outbox-${var.installation}")))
    error_message = "name must be 1 to 50 letters, digits, \"-\" or \"_\". Received: \"${coalesce(var.name, "outbox-${var.installation}")}\"."
  }
}

variable "tags" {
  description = "Tags to apply to all resources."
  type        = map(string)
  default     = {}
  nullable    = false
}
