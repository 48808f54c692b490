locals {
  # With the "drain" profile, align all schedules to the clock so that the cluster only resumes once per interval.
  hourly = var.profile == "drain" ? "cron(0 * * * ? *)" : "rate(1 hour)"
  every_tick = (
    local.tick_minutes == 60 ? local.hourly :
    var.profile == "drain" ? "cron(0/${local.tick_minutes} * * * ? *)" :
    "rate(${local.tick_minutes} ${local.tick_minutes == 1 ? "minute" : "minutes"})"
  )

  # If a function is idle for 14 days, Lambda reclaims its network interface and the next invocation fails.
  idle_functions = [for function, handler in { helper = "relay", migrate = "migrate" } : function if contains(local.handlers_in_vpc, handler)]

  schedules = merge(
    {
      monitor = { function = "monitor", expression = local.every_tick, description = "monitor" }
      cleanup = { function = "cleanup", expression = local.hourly, description = "cleanup" }
    },
    {
      for number in range(1, var.relays + 1) :
      "relay-${number}" => { function = "relay", expression = local.every_tick, description = "relay ${number} of ${var.relays}" }
    },
    {
      for function in local.idle_functions : "keep-${function}" => {
        function    = function
        expression  = "rate(1 day)"
        description = "keeps an idle function in the VPC active"
        input       = jsonencode({ keepActive = true })
      }
    },
  )
}

resource "aws_iam_role" "schedule" {
  for_each = toset([for schedule in local.schedules : schedule.function])

  name_prefix          = "${substr(local.name, 0, 20)}-${each.key}-schedule-"
  description          = "Outbox ${var.installation}: the schedules of the ${each.key} function"
  permissions_boundary = var.permissions_boundary_arn
  tags                 = var.tags

  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = "scheduler.amazonaws.com" }
      Condition = { StringEquals = { "aws:SourceAccount" = local.account } }
    }]
  })
}

resource "aws_iam_role_policy" "schedule" {
  for_each = aws_iam_role.schedule

  name = "invoke"
  role = each.value.name

  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "lambda:InvokeFunction", Resource = local.function_arns[each.key] }]
  })
}

resource "aws_scheduler_schedule" "tick" {
  for_each = local.schedules

  name                = "${local.name}-${each.key}"
  description         = "Outbox ${var.installation}: ${each.value.description}"
  schedule_expression = each.value.expression

  flexible_time_window {
    mode = "OFF"
  }

  target {
    arn      = local.functions[each.value.function].arn
    role_arn = aws_iam_role.schedule[each.value.function].arn
    input    = try(each.value.input, null)

    # Scheduler's defaults would queue invocations during an outage and send them all afterward.
    retry_policy {
      maximum_retry_attempts       = 0
      maximum_event_age_in_seconds = 60
    }
  }

  depends_on = [aws_iam_role_policy.schedule, aws_lambda_function_event_invoke_config.function]
}
