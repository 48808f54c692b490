locals {
  transaction_actions = [
    "rds-data:BeginTransaction",
    "rds-data:CommitTransaction",
    "rds-data:ExecuteStatement",
    "rds-data:RollbackTransaction",
  ]
  via_secrets_manager = { StringEquals = { "kms:ViaService" = "secretsmanager.${local.region}.amazonaws.com" } }

  common_statements = {
    for handler in local.handlers : handler => concat(
      [
        { Action = ["logs:CreateLogStream", "logs:PutLogEvents"], Resource = ["${aws_cloudwatch_log_group.function[handler].arn}:*"] },
        # The Data API reads the secret using the caller's permissions.
        { Action = ["secretsmanager:GetSecretValue"], Resource = concat([local.login_secret_arns[handler]], try(local.stored_arns[handler], [])) },
      ],
      local.uses_data_api[handler] ? [
        { Action = handler == "migrate" ? local.transaction_actions : ["rds-data:ExecuteStatement"], Resource = [var.cluster_arn] },
      ] : [],
      # Lambda sends failed invocations with the function's role.
      handler == "monitor" ? [] : [{ Action = ["sqs:SendMessage"], Resource = [aws_sqs_queue.failed_invocations.arn] }],
      var.tracing == "on" ? [{ Action = ["xray:PutTelemetryRecords", "xray:PutTraceSegments"], Resource = ["*"] }] : [],
    )
  }

  key_statements = {
    for handler in local.handlers : handler => [
      for key in compact([var.user_secrets_key_arn, handler == "migrate" ? var.master_secret_key_arn : null]) :
      { Action = ["kms:Decrypt"], Resource = [key], Condition = local.via_secrets_manager }
    ]
  }

  # The relay checks that a destination exists, because PutEvents reports success for a bus that does not.
  destination_statements = flatten([
    for destination in local.configured_destinations : [
      [for key, arn in destination : { Action = ["sqs:GetQueueAttributes", "sqs:SendMessage"], Resource = [arn] } if key == "queueArn"],
      [for key, arn in destination : { Action = ["sns:GetTopicAttributes", "sns:Publish"], Resource = [arn] } if key == "topicArn"],
      [for key, arn in destination : { Action = ["events:DescribeEventBus", "events:PutEvents"], Resource = [arn] } if key == "eventBusArn"],
      [
        for key, arn in destination : [
          { Action = ["kafka-cluster:Connect"], Resource = [arn] },
          {
            Action   = ["kafka-cluster:DescribeTopic", "kafka-cluster:WriteData"]
            Resource = ["${replace(arn, ":cluster/", ":topic/")}/${destination.topic}"]
          },
        ] if key == "clusterArn"
      ],
      [
        for key, arn in destination : {
          Action = ["secretsmanager:GetSecretValue"]
          # The ARN may not include the secret's random suffix.
          Resource = can(regex("-[A-Za-z0-9]{6}$", arn)) ? [arn] : [arn, "${arn}-??????"]
        } if key == "secretArn"
      ],
      [
        for key, arn in destination : {
          Action    = ["kms:Decrypt", "kms:GenerateDataKey"]
          Resource  = [arn]
          Condition = { StringEquals = { "kms:ViaService" = "${destination.type}.${local.region}.amazonaws.com" } }
        } if key == "keyArn" && contains(["sns", "sqs"], destination.type)
      ],
      [
        for key, arn in destination : {
          Action   = ["kms:Decrypt"]
          Resource = [arn]
          Condition = {
            StringEquals = {
              "kms:ViaService"                                   = "events.${local.region}.amazonaws.com"
              "kms:EncryptionContext:aws:events:event-busv2:arn" = destination.eventBusArn
            }
          }
        } if key == "keyArn" && destination.type == "eventbridgev2"
      ],
      [
        for key, arn in destination : { Action = ["kms:Decrypt"], Resource = [arn], Condition = local.via_secrets_manager }
        if key == "keyArn" && can(destination.secretArn)
      ],
    ]
  ])

  own_statements = {
    relay = concat(local.destination_statements, [
      { Action = ["lambda:InvokeFunction"], Resource = [local.function_arns.relay, local.function_arns.helper] },
    ])
    monitor = []
    # A long cleanup continues in another invocation.
    cleanup = [{ Action = ["lambda:InvokeFunction"], Resource = [local.function_arns.cleanup] }]
    migrate = flatten([
      {
        Action   = ["secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue", "secretsmanager:UpdateSecretVersionStage"]
        Resource = values(local.user_secret_arns)
      },
      [for key in compact([var.user_secrets_key_arn]) : { Action = ["kms:GenerateDataKey"], Resource = [key], Condition = local.via_secrets_manager }],
    ])
  }

  # Statements that differ only in their resources are merged, because IAM limits the size of a role's policies.
  policies = {
    for handler in local.handlers : handler => jsonencode({
      Version = "2012-10-17"
      Statement = [
        for rest, resources in {
          for statement in flatten([local.common_statements[handler], local.key_statements[handler], local.own_statements[handler]]) :
          jsonencode(merge(statement, { Resource = null })) => statement.Resource...
        } : merge(jsondecode(rest), { Effect = "Allow", Resource = distinct(flatten(resources)) })
      ]
    })
  }
}

resource "aws_iam_role" "function" {
  for_each = local.handlers

  # Use a prefix because roles are global, and another region may have an installation with the same name.
  name_prefix          = "${substr(local.name, 0, 29)}-${each.key}-"
  description          = "Outbox ${var.installation}: the ${each.key} function"
  permissions_boundary = var.permissions_boundary_arn
  tags                 = var.tags

  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "lambda.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy" "migrate" {
  name   = "outbox"
  role   = aws_iam_role.function["migrate"].name
  policy = local.policies.migrate

  depends_on = [terraform_data.checks]
}

resource "aws_iam_role_policy" "worker" {
  for_each = local.users

  name   = "outbox"
  role   = aws_iam_role.function[each.key].name
  policy = local.policies[each.key]

  depends_on = [aws_lambda_invocation.migration]
}
