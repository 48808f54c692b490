locals {
  engine        = try(var.endpoint.engine, "postgres")
  database_port = try(coalesce(var.endpoint.port), local.default_ports[local.engine])

  # The migration bypasses the proxy so that the proxy doesn't need the master user's secret. Proxies use the engine's default port.
  database_address = "${try(var.endpoint.host, "")}:${local.database_port}"
  user_address     = var.proxy == null ? local.database_address : "${var.proxy.host}:${local.default_ports[local.engine]}"
  database_path    = replace(urlencode(var.database), "+", "%20")

  uses_data_api = {
    for handler in local.handlers : handler => handler == "migrate" ? var.connection == "data-api" : var.connection != "direct"
  }
  connections = {
    for handler in local.handlers : handler => local.uses_data_api[handler] ? {
      OUTBOX_CLUSTER_ARN = var.cluster_arn
      OUTBOX_DATABASE    = var.database
      } : {
      OUTBOX_DATABASE_URL = "${local.engine}://${handler == "migrate" ? local.database_address : local.user_address}/${local.database_path}?sslmode=verify-full"
    }
  }

  user_secret_arns  = { for user, secret in aws_secretsmanager_secret.user : user => secret.arn }
  login_secret_arns = merge(local.user_secret_arns, { migrate = var.master_secret_arn })

  handler_variables = {
    relay = merge(local.tuning_variables, {
      OUTBOX_PROFILE     = var.profile
      OUTBOX_SOURCE      = var.event_source
      OUTBOX_MAX_HELPERS = local.max_helpers
    })
    monitor = {}
    cleanup = {
      OUTBOX_RETENTION_SECONDS        = local.retention_seconds
      OUTBOX_FAILED_RETENTION_SECONDS = var.failed_retention_days == null ? null : floor(var.failed_retention_days * 86400 + 0.5)
    }
    migrate = {
      OUTBOX_SOURCE              = var.event_source
      OUTBOX_TAKE_OVER_FROM      = var.take_over_from
      OUTBOX_BACKLOG_AGE_SECONDS = local.backlog_age_seconds
      OUTBOX_PROFILE             = var.profile
      OUTBOX_TICK_SECONDS        = local.tick_seconds
      OUTBOX_MIGRATE_SECONDS     = local.migrate_seconds
      # RDS Proxy doesn't support the alternating users rotation strategy.
      OUTBOX_ROTATION_STRATEGY = var.proxy == null ? "alternating-users" : "single-user"
    }
  }

  own_variables = {
    for handler in local.handlers : handler => merge(local.connections[handler], local.handler_variables[handler], {
      NODE_OPTIONS        = "--enable-source-maps"
      OUTBOX_INSTALLATION = var.installation
      OUTBOX_SCHEMA       = var.schema
      OUTBOX_SECRET_ARN   = local.login_secret_arns[handler]
    })
  }

  consumer_variables = {
    monitor = length(var.alarm_consumers) == 0 ? {} : { OUTBOX_WATCHED_CONSUMERS = jsonencode(keys(var.alarm_consumers)) }
    migrate = length(var.alarm_consumers) == 0 ? {} : {
      OUTBOX_EXPECTED_CONSUMERS = jsonencode({ consumers = var.alarm_consumers, afterSeconds = var.alarm_missed_after_seconds })
    }
  }

  # These grow with the installation, and may move from the environment into secrets.
  collections = {
    relay   = { OUTBOX_DESTINATIONS = jsonencode(local.destination_settings) }
    monitor = merge(local.consumer_variables.monitor, { OUTBOX_DEPLOYED_DESTINATIONS = jsonencode(keys(local.destinations)) })
    cleanup = {}
    migrate = merge(local.consumer_variables.migrate, {
      OUTBOX_DESTINATIONS = jsonencode(local.destination_settings)
      OUTBOX_ROUTES       = jsonencode(local.routes)
      OUTBOX_USER_SECRETS = jsonencode(local.user_secret_arns)
    })
  }

  # The secret count is a variable because it must be known at plan time, when the size of the destinations is often unknown.
  storing_handlers = var.settings_secrets == 0 ? [] : concat(
    ["migrate", "relay"],
    length(jsonencode(concat(keys(local.destinations), keys(var.alarm_consumers)))) > 2048 ? ["monitor"] : [],
  )
  stored_texts     = { for handler, variables in local.collections : handler => join("\n", [for name, value in variables : "${name}=${value}"]) }
  stored_revisions = { for handler, text in local.stored_texts : handler => substr(sha256(text), 0, 16) }
  stored_parts = {
    for pair in setproduct(local.storing_handlers, range(var.settings_secrets)) :
    "${pair[0]}-${pair[1] + 1}" => { handler = pair[0], index = pair[1] }
  }
  stored_part_texts = {
    for key, part in local.stored_parts : key => format(
      "%s %d/%d\n%s", local.stored_revisions[part.handler], part.index + 1, var.settings_secrets,
      substr(
        local.stored_texts[part.handler],
        part.index * ceil(length(local.stored_texts[part.handler]) / var.settings_secrets),
        ceil(length(local.stored_texts[part.handler]) / var.settings_secrets),
      ),
    )
  }
  stored_arns = {
    for handler in local.storing_handlers :
    handler => [for index in range(var.settings_secrets) : aws_secretsmanager_secret.settings["${handler}-${index + 1}"].arn]
  }
  stored_references = {
    for handler, arns in local.stored_arns : handler => {
      OUTBOX_SETTINGS_SECRETS  = join(" ", arns)
      OUTBOX_SETTINGS_REVISION = local.stored_revisions[handler]
    }
  }

  # Only the values are sensitive, so a plan still shows the relay's other variables.
  open_telemetry_variables = { for name in nonsensitive(keys(var.open_telemetry)) : name => var.open_telemetry[name] }

  handler_environments = {
    for handler in local.handlers : handler => merge(
      var.environment_variables,
      handler == "relay" ? local.open_telemetry_variables : {},
      { for name, value in local.own_variables[handler] : name => tostring(value) if value != null },
      merge(local.collections, local.stored_references)[handler],
    )
  }
  environments = merge(local.handler_environments, {
    relay  = merge(local.handler_environments.relay, { OUTBOX_HELPER_FUNCTION = local.function_names.helper })
    helper = local.handler_environments.relay
  })
}

resource "aws_secretsmanager_secret" "settings" {
  for_each = local.stored_parts

  name_prefix = "${local.name}-settings-${each.key}-"
  description = "Outbox ${var.installation}: settings that do not fit into the environment of the ${each.value.handler} function. Do not edit or rotate"
  kms_key_id  = var.user_secrets_key_arn
  tags        = var.tags

  # This also keeps a removed secret until its function has stopped reading it.
  lifecycle {
    create_before_destroy = true
  }
}

resource "aws_secretsmanager_secret_version" "migrate_settings" {
  for_each = { for key, part in local.stored_parts : key => part if part.handler == "migrate" }

  secret_id     = aws_secretsmanager_secret.settings[each.key].arn
  secret_string = local.stored_part_texts[each.key]

  depends_on = [terraform_data.checks]
}

resource "aws_secretsmanager_secret_version" "worker_settings" {
  for_each = { for key, part in local.stored_parts : key => part if part.handler != "migrate" }

  secret_id     = aws_secretsmanager_secret.settings[each.key].arn
  secret_string = local.stored_part_texts[each.key]

  depends_on = [aws_lambda_invocation.migration, aws_iam_role_policy.worker]
}
