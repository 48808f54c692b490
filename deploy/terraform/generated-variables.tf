# Generated from src/config by `npm run generate`. Do not edit.

variable "installation" {
  description = "The name of the installation. Resources, database users, metrics and logs are named after it."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$", var.installation))
    error_message = "installation must be 1 to 63 letters, digits, \"-\" or \"_\". Received: ${jsonencode(var.installation)}."
  }
}

variable "take_over_from" {
  description = "The installation to take over the outbox from. Remove this setting after the takeover. Default: none."
  type        = string
  default     = null

  validation {
    condition     = var.take_over_from == null ? true : can(regex("^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$", var.take_over_from))
    error_message = "take_over_from must be 1 to 63 letters, digits, \"-\" or \"_\". Received: ${jsonencode(var.take_over_from)}."
  }
}

variable "schema" {
  description = "The database schema that is reserved for this outbox."
  type        = string
  default     = "outbox"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z_][a-z0-9_]{0,62}$", var.schema))
    error_message = "schema must be a plain lower-case schema name. Received: ${jsonencode(var.schema)}."
  }
}

variable "connection" {
  description = "How the functions reach the database. `direct` connects from a VPC. With `direct-migration`, only the migration connects directly."
  type        = string
  default     = "data-api"
  nullable    = false

  validation {
    condition     = contains(["data-api", "direct", "direct-migration"], var.connection)
    error_message = "connection must be one of \"data-api\", \"direct\", \"direct-migration\". Received: ${jsonencode(var.connection)}."
  }
}

variable "event_source" {
  description = "The CloudEvents `source` of every message. Default: the installation's name."
  type        = string
  default     = null
}

variable "profile" {
  description = "`continuous` delivers events immediately. `drain` delivers them once per schedule interval so that the cluster can auto-pause in between."
  type        = string
  default     = "continuous"
  nullable    = false

  validation {
    condition     = var.profile != "on-demand"
    error_message = "The module does not support the \"on-demand\" profile yet. Use \"drain\", or deploy with the CDK."
  }

  validation {
    condition     = var.profile == "on-demand" || contains(["continuous", "drain"], var.profile)
    error_message = "profile must be one of \"continuous\", \"drain\". Received: ${jsonencode(var.profile)}."
  }
}

variable "tick_minutes" {
  description = "The interval between scheduled invocations of the relay, in minutes. With `continuous`, specify up to 13, and keep each relay run longer than the interval. With `drain`, specify 10, 12, 15, 20, 30 or 60. Default: 1; 10 with `drain`."
  type        = number
  default     = null

  validation {
    condition     = var.tick_minutes == null ? true : var.tick_minutes >= 1 && var.tick_minutes <= 60 && floor(var.tick_minutes) == var.tick_minutes
    error_message = "tick_minutes must be a whole number from 1 to 60. Received: ${jsonencode(var.tick_minutes)}."
  }
}

variable "relays" {
  description = "The number of relays that run in parallel."
  type        = number
  default     = 1
  nullable    = false

  validation {
    condition     = var.relays >= 1 && var.relays <= 8 && floor(var.relays) == var.relays
    error_message = "relays must be a whole number from 1 to 8. Received: ${jsonencode(var.relays)}."
  }
}

variable "reserved_concurrency" {
  description = "The relay function's reserved concurrency. Specify at least 2 per relay. Lambda rejects a value that leaves fewer than 100 unreserved executions, which is common in new accounts. Default: the account's unreserved concurrency."
  type        = number
  default     = null

  validation {
    condition     = var.reserved_concurrency == null ? true : var.reserved_concurrency >= 1 && var.reserved_concurrency <= 1000 && floor(var.reserved_concurrency) == var.reserved_concurrency
    error_message = "reserved_concurrency must be a whole number from 1 to 1000. Received: ${jsonencode(var.reserved_concurrency)}."
  }
}

variable "relay_memory_mib" {
  description = "The relay function's memory. Lambda allocates CPU in proportion to memory. Less than 256 MiB may not be enough for large events."
  type        = number
  default     = 256
  nullable    = false

  validation {
    condition     = var.relay_memory_mib >= 128 && var.relay_memory_mib <= 10240 && floor(var.relay_memory_mib) == var.relay_memory_mib
    error_message = "relay_memory_mib must be a whole number from 128 to 10240. Received: ${jsonencode(var.relay_memory_mib)}."
  }
}

variable "retention_days" {
  description = "How long to keep events after delivery to all destinations. You can replay events during this period. Before you increase it, increase each inbox's `retentionDays`. Otherwise, a replay can repeat events whose inbox records were pruned."
  type        = number
  default     = 7
  nullable    = false

  validation {
    condition     = var.retention_days >= 0.001 && var.retention_days <= 3650
    error_message = "retention_days must be a number from 0.001 to 3650. Received: ${jsonencode(var.retention_days)}."
  }
}

variable "failed_retention_days" {
  description = "How long to keep a failed event for an operator to resolve. After this period, the event is discarded and its ordering key is unblocked. Default: no limit."
  type        = number
  default     = null

  validation {
    condition     = var.failed_retention_days == null ? true : var.failed_retention_days >= 0.001 && var.failed_retention_days <= 3650
    error_message = "failed_retention_days must be a number from 0.001 to 3650. Received: ${jsonencode(var.failed_retention_days)}."
  }
}

variable "password_rotation_days" {
  description = "How often to rotate the database users' passwords. Specify 0 to rotate only on demand."
  type        = number
  default     = 30
  nullable    = false

  validation {
    condition     = var.password_rotation_days >= 0 && var.password_rotation_days <= 1000 && floor(var.password_rotation_days) == var.password_rotation_days
    error_message = "password_rotation_days must be a whole number from 0 to 1000. Received: ${jsonencode(var.password_rotation_days)}."
  }
}

variable "user_secrets_key_arn" {
  description = "The KMS key that encrypts the database users' secrets. Default: the AWS managed key."
  type        = string
  default     = null

  validation {
    condition     = var.user_secrets_key_arn == null ? true : can(regex("^arn:[^:]+:kms:[^:]+:\\d{12}:key\\/.+$", var.user_secrets_key_arn))
    error_message = "user_secrets_key_arn must be the ARN of a KMS key (arn:aws:kms:<region>:<account>:key/<id>). Received: ${jsonencode(var.user_secrets_key_arn)}."
  }
}

variable "log_retention_days" {
  description = "The retention period of the functions' logs."
  type        = number
  default     = 30
  nullable    = false

  validation {
    condition     = contains([1, 3, 5, 7, 14, 30, 60, 90, 180, 365, 731], var.log_retention_days)
    error_message = "log_retention_days must be one of 1, 3, 5, 7, 14, 30, 60, 90, 180, 365, 731. Received: ${jsonencode(var.log_retention_days)}."
  }
}

variable "tracing" {
  description = "Whether to enable X-Ray tracing for the functions."
  type        = string
  default     = "off"
  nullable    = false

  validation {
    condition     = contains(["on", "off"], var.tracing)
    error_message = "tracing must be one of \"on\", \"off\". Received: ${jsonencode(var.tracing)}."
  }
}

variable "open_telemetry" {
  description = "The `OTEL_*` environment variables that the relay function uses to export spans. Default: none."
  type        = map(string)
  default     = {}
  nullable    = false
  sensitive   = true

  validation {
    condition     = alltrue([for key in keys(var.open_telemetry) : can(regex("^OTEL_[A-Z\\d_]+$", key))])
    error_message = "Each name in open_telemetry must be an OpenTelemetry variable name, such as OTEL_SERVICE_NAME."
  }
}

variable "relay_pass_seconds" {
  description = "The duration of each relay run. With the `continuous` profile, it must exceed the schedule interval so that runs overlap."
  type        = number
  default     = 75
  nullable    = false

  validation {
    condition     = var.relay_pass_seconds >= 5 && var.relay_pass_seconds <= 840 && floor(var.relay_pass_seconds) == var.relay_pass_seconds
    error_message = "relay_pass_seconds must be a whole number from 5 to 840. Received: ${jsonencode(var.relay_pass_seconds)}."
  }
}

variable "relay_lease_seconds" {
  description = "The lease timeout. If a relay crashes, another relay claims its events after this time. A value below 11 requires a lower request timeout."
  type        = number
  default     = 15
  nullable    = false

  validation {
    condition     = var.relay_lease_seconds >= 6 && var.relay_lease_seconds <= 300 && floor(var.relay_lease_seconds) == var.relay_lease_seconds
    error_message = "relay_lease_seconds must be a whole number from 6 to 300. Received: ${jsonencode(var.relay_lease_seconds)}."
  }
}

variable "relay_claim_rows" {
  description = "The maximum number of events in one claim."
  type        = number
  default     = 500
  nullable    = false

  validation {
    condition     = var.relay_claim_rows >= 1 && var.relay_claim_rows <= 1000 && floor(var.relay_claim_rows) == var.relay_claim_rows
    error_message = "relay_claim_rows must be a whole number from 1 to 1000. Received: ${jsonencode(var.relay_claim_rows)}."
  }
}

variable "relay_claim_bytes" {
  description = "The maximum size of a claim. Data API responses are limited to 1 MiB."
  type        = number
  default     = 700000
  nullable    = false

  validation {
    condition     = var.relay_claim_bytes >= 64000 && var.relay_claim_bytes <= 800000 && floor(var.relay_claim_bytes) == var.relay_claim_bytes
    error_message = "relay_claim_bytes must be a whole number from 64000 to 800000. Received: ${jsonencode(var.relay_claim_bytes)}."
  }
}

variable "relay_max_attempts" {
  description = "The number of attempts before an event is marked as failed. Attempts during an outage don't count."
  type        = number
  default     = 10
  nullable    = false

  validation {
    condition     = var.relay_max_attempts >= 1 && var.relay_max_attempts <= 100 && floor(var.relay_max_attempts) == var.relay_max_attempts
    error_message = "relay_max_attempts must be a whole number from 1 to 100. Received: ${jsonencode(var.relay_max_attempts)}."
  }
}

variable "relay_retry_base_ms" {
  description = "The maximum backoff before the first retry. It doubles with each attempt."
  type        = number
  default     = 500
  nullable    = false

  validation {
    condition     = var.relay_retry_base_ms >= 10 && var.relay_retry_base_ms <= 60000 && floor(var.relay_retry_base_ms) == var.relay_retry_base_ms
    error_message = "relay_retry_base_ms must be a whole number from 10 to 60000. Received: ${jsonencode(var.relay_retry_base_ms)}."
  }
}

variable "relay_retry_cap_ms" {
  description = "The maximum backoff between retries."
  type        = number
  default     = 60000
  nullable    = false

  validation {
    condition     = var.relay_retry_cap_ms >= 100 && var.relay_retry_cap_ms <= 3600000 && floor(var.relay_retry_cap_ms) == var.relay_retry_cap_ms
    error_message = "relay_retry_cap_ms must be a whole number from 100 to 3600000. Received: ${jsonencode(var.relay_retry_cap_ms)}."
  }
}

variable "relay_request_timeout_ms" {
  description = "The timeout for requests to destinations. It must be less than two-thirds of the lease timeout minus 2 seconds, so below 8000 with the default lease. Requests that time out are retried. You can override this per destination."
  type        = number
  default     = 5000
  nullable    = false

  validation {
    condition     = var.relay_request_timeout_ms >= 500 && var.relay_request_timeout_ms <= 30000 && floor(var.relay_request_timeout_ms) == var.relay_request_timeout_ms
    error_message = "relay_request_timeout_ms must be a whole number from 500 to 30000. Received: ${jsonencode(var.relay_request_timeout_ms)}."
  }
}

variable "relay_requests_in_flight" {
  description = "The maximum number of concurrent requests from one relay to each destination. You can override this per destination."
  type        = number
  default     = 8
  nullable    = false

  validation {
    condition     = var.relay_requests_in_flight >= 1 && var.relay_requests_in_flight <= 64 && floor(var.relay_requests_in_flight) == var.relay_requests_in_flight
    error_message = "relay_requests_in_flight must be a whole number from 1 to 64. Received: ${jsonencode(var.relay_requests_in_flight)}."
  }
}

variable "relay_max_helpers" {
  description = "The maximum number of helper relays to run during a backlog, across all Lambda relays. Specify 0 to disable them. Default: 4, or fewer if reserved_concurrency doesn't leave room for them."
  type        = number
  default     = null

  validation {
    condition     = var.relay_max_helpers == null ? true : var.relay_max_helpers >= 0 && var.relay_max_helpers <= 64 && floor(var.relay_max_helpers) == var.relay_max_helpers
    error_message = "relay_max_helpers must be a whole number from 0 to 64. Received: ${jsonencode(var.relay_max_helpers)}."
  }
}

variable "alarm_backlog_age_seconds" {
  description = "An alarm fires when the oldest due event exceeds this age for about three schedule intervals. Default: 60; twice the schedule interval with `drain`."
  type        = number
  default     = null

  validation {
    condition     = var.alarm_backlog_age_seconds == null ? true : var.alarm_backlog_age_seconds >= 1 && var.alarm_backlog_age_seconds <= 604800 && floor(var.alarm_backlog_age_seconds) == var.alarm_backlog_age_seconds
    error_message = "alarm_backlog_age_seconds must be a whole number from 1 to 604800. Received: ${jsonencode(var.alarm_backlog_age_seconds)}."
  }
}

variable "alarm_consumers" {
  description = "The exact event types that each of up to 20 consumers must record in its inbox, such as `{\"stock\": [\"OrderPlaced\"]}`. An alarm reports missed events. Default: none."
  type        = map(list(string))
  default     = {}
  nullable    = false

  validation {
    condition     = length(var.alarm_consumers) <= 20
    error_message = "alarm_consumers must contain at most 20 consumers. Received: ${length(var.alarm_consumers)}."
  }

  validation {
    condition     = length([for name in keys(var.alarm_consumers) : name if !(can(regex("^[\\w.:/-]{1,100}$", name)) && name != "__proto__")]) == 0
    error_message = "Each name in alarm_consumers must be 1 to 100 letters, digits or the characters _ . : / -, as in createInbox, and must not be __proto__. Received: ${jsonencode([for name in keys(var.alarm_consumers) : name if !(can(regex("^[\\w.:/-]{1,100}$", name)) && name != "__proto__")])}."
  }

  validation {
    condition     = length([for name, types in var.alarm_consumers : name if try(length(types), 0) == 0]) == 0
    error_message = "Each consumer in alarm_consumers must list at least one event type. Received: ${jsonencode([for name, types in var.alarm_consumers : name if try(length(types), 0) == 0])}."
  }

  validation {
    condition     = length([for type in flatten([for types in var.alarm_consumers : types if types != null]) : type if !try(can(regex("^[^*?]+$", type)) && type != "OutboxCanary" && length(base64encode(type)) <= 340, false)]) == 0
    error_message = "Each event type in alarm_consumers must be 1 to 255 bytes long, without the wildcards * and ?, and must not be OutboxCanary. Received: ${jsonencode([for type in flatten([for types in var.alarm_consumers : types if types != null]) : type if !try(can(regex("^[^*?]+$", type)) && type != "OutboxCanary" && length(base64encode(type)) <= 340, false)])}."
  }

  validation {
    condition     = length(base64encode(jsonencode(flatten([for types in var.alarm_consumers : types if types != null])))) * 3 / 4 + length(flatten([for types in var.alarm_consumers : types if types != null])) * 38 <= 56000
    error_message = "The event types in alarm_consumers must take at most 56000 bytes in the database, so list fewer. Received: ${length(base64encode(jsonencode(flatten([for types in var.alarm_consumers : types if types != null])))) * 3 / 4 + length(flatten([for types in var.alarm_consumers : types if types != null])) * 38}."
  }
}

variable "alarm_missed_after_seconds" {
  description = "How long a declared consumer has to record a delivered event, including its retries. A deployment to AWS requires at least 900."
  type        = number
  default     = 7200
  nullable    = false

  validation {
    condition     = var.alarm_missed_after_seconds >= 900 && var.alarm_missed_after_seconds <= 604800 && floor(var.alarm_missed_after_seconds) == var.alarm_missed_after_seconds
    error_message = "alarm_missed_after_seconds must be a whole number from 900 to 604800. Received: ${jsonencode(var.alarm_missed_after_seconds)}."
  }
}

variable "alarm_relay_errors" {
  description = "The number of failed relay invocations to tolerate per schedule interval. An alarm fires if it's exceeded in 3 out of 5 intervals."
  type        = number
  default     = 0
  nullable    = false

  validation {
    condition     = var.alarm_relay_errors >= 0 && var.alarm_relay_errors <= 1000000 && floor(var.alarm_relay_errors) == var.alarm_relay_errors
    error_message = "alarm_relay_errors must be a whole number from 0 to 1000000. Received: ${jsonencode(var.alarm_relay_errors)}."
  }
}

variable "alarm_email" {
  description = "An email address to subscribe to the new alarm topic. Default: none."
  type        = string
  default     = null

  validation {
    condition     = var.alarm_email == null ? true : can(regex("^[^@\\s]+@[^@\\s]+$", var.alarm_email))
    error_message = "alarm_email must be a valid email. Received: ${jsonencode(var.alarm_email)}."
  }
}

variable "alarm_runbook_url" {
  description = "The URL of your copy of the runbook. Each alarm links to its section. Default: `docs/operate/runbook.md` in the package."
  type        = string
  default     = null

  validation {
    condition     = var.alarm_runbook_url == null ? true : can(regex("^\\w+://\\S+$", var.alarm_runbook_url))
    error_message = "alarm_runbook_url must be a valid url. Received: ${jsonencode(var.alarm_runbook_url)}."
  }
}

variable "permissions_boundary_arn" {
  description = "The permissions boundary to apply to all roles. Default: none."
  type        = string
  default     = null

  validation {
    condition     = var.permissions_boundary_arn == null ? true : can(regex("^arn:[^:]+:iam::(\\d{12}|aws):policy\\/.+$", var.permissions_boundary_arn))
    error_message = "permissions_boundary_arn must be the ARN of an IAM policy (arn:aws:iam::<account>:policy/<name>). Received: ${jsonencode(var.permissions_boundary_arn)}."
  }
}
