locals {
  handlers_in_vpc = toset([
    for handler in local.handlers : handler if var.network != null && (handler == "migrate" || var.connection != "direct-migration")
  ])
  given_security_group_ids = var.network == null ? [] : var.network.security_group_ids
  security_group_ids       = concat(aws_security_group.functions[*].id, local.given_security_group_ids)

  # Destinations can share a broker, and EC2 rejects duplicate rules. To deduplicate them, these values must be known at plan time.
  brokers = distinct(flatten([
    for destination in local.destinations : [
      for port in(
        destination.type == "kafka" ? flatten(regexall(":(\\d+)\\s*(?:,|$)", destination.bootstrapServers)) :
        try(regex("^\\w+://[^/]*:(\\d+)(?:/|$)", destination.url), [startswith(destination.url, "amqp://") ? "5672" : "5671"])
      ) : { security_group_id = destination.securityGroupId, port = tonumber(port) }
    ] if try(destination.securityGroupId, null) != null
  ]))

  servers = merge(
    {
      for index, id in(var.endpoint == null || var.connection == "data-api" ? [] : var.endpoint.security_group_ids) :
      "database-${index + 1}" => { security_group_id = id, port = local.database_port }
    },
    {
      for index, id in(var.proxy == null ? [] : var.proxy.security_group_ids) :
      "proxy-${index + 1}" => { security_group_id = id, port = local.default_ports[local.engine] }
    },
    { for broker in local.brokers : "${broker.security_group_id}:${broker.port}" => broker },
  )

  network_actions = [
    "ec2:AssignPrivateIpAddresses",
    "ec2:CreateNetworkInterface",
    "ec2:DeleteNetworkInterface",
    "ec2:DescribeNetworkInterfaces",
    "ec2:DescribeSubnets",
    "ec2:UnassignPrivateIpAddresses",
  ]

  # Lambda requires these actions on all resources. Deny them to the function's code.
  network_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = local.network_actions, Resource = "*" },
      {
        Effect    = "Deny"
        Action    = local.network_actions
        Resource  = "*"
        Condition = { ArnLike = { "lambda:SourceFunctionArn" = "arn:*:lambda:*:*:function:*" } }
      },
    ]
  })
}

resource "aws_iam_role_policy" "network" {
  for_each = local.handlers_in_vpc

  name   = "network"
  role   = aws_iam_role.function[each.key].name
  policy = local.network_policy
}

# With create_before_destroy, an obsolete group or rule is kept until the functions are updated. This ensures that the relay can
# still reach the database if a migration fails.
resource "aws_security_group" "functions" {
  count = var.network == null ? 0 : 1

  name_prefix = "${local.name}-"
  description = "The functions of an outbox"
  vpc_id      = var.network.vpc_id
  tags        = var.tags

  lifecycle {
    create_before_destroy = true
  }

  # Lambda uses the role to delete network interfaces asynchronously, so keep the policy until the group is destroyed.
  depends_on = [aws_iam_role_policy.network]
}

resource "aws_vpc_security_group_egress_rule" "all" {
  count = var.network != null && length(local.given_security_group_ids) == 0 ? 1 : 0

  description       = "The functions of an outbox"
  security_group_id = aws_security_group.functions[0].id
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
  tags              = var.tags

  lifecycle {
    create_before_destroy = true
  }
}

resource "aws_vpc_security_group_egress_rule" "server" {
  for_each = { for key, server in local.servers : key => server if length(local.given_security_group_ids) > 0 }

  description                  = "The functions of an outbox"
  security_group_id            = aws_security_group.functions[0].id
  referenced_security_group_id = each.value.security_group_id
  ip_protocol                  = "tcp"
  from_port                    = each.value.port
  to_port                      = each.value.port
  tags                         = var.tags

  lifecycle {
    create_before_destroy = true
  }
}

# Every rule references the module's own group, so it can't duplicate a rule that a service depends on.
resource "aws_vpc_security_group_ingress_rule" "server" {
  for_each = { for key, server in local.servers : key => server if var.network != null }

  description                  = "The functions of an outbox"
  security_group_id            = each.value.security_group_id
  referenced_security_group_id = aws_security_group.functions[0].id
  ip_protocol                  = "tcp"
  from_port                    = each.value.port
  to_port                      = each.value.port
  tags                         = var.tags

  lifecycle {
    create_before_destroy = true
  }
}
