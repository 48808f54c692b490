# Validate each property separately so that a value that's unknown until apply doesn't delay the other checks. The migration
# validates the rest using the configuration file parser before anything else changes.
module "property" {
  source = "./modules/property"
  for_each = merge([
    for name, destination in var.destinations : {
      for key in setunion(keys(destination), keys(local.destination_rules[destination.type])) :
      "destinations.${name}.${key}" => { key = key, destination = destination }
      if contains(keys(destination), key) || try(local.destination_rules[destination.type][key].required, false)
    }
  ]...)

  path   = each.key
  key    = each.value.key
  value  = try(each.value.destination[each.value.key], null)
  rules  = local.destination_rules[each.value.destination.type]
  region = local.region
}

locals {
  # Depend on the checks so that an invalid destination doesn't fail elsewhere with a less helpful message.
  destinations = [var.destinations, module.property][0]

  has_debezium = contains([for destination in local.destinations : destination.type], "debezium")

  # The default threshold is half of SQS's default retention period, so the alarm fires before messages expire.
  queue_destinations = [for name, destination in local.destinations : name if destination.type == "sqs"]
  queues = {
    for name in local.queue_destinations : name => {
      account     = split(":", local.destinations[name].queueArn)[4]
      name        = split(":", local.destinations[name].queueArn)[5]
      lag_seconds = try(tonumber(local.configured_destinations[name].lagThresholdSeconds), 172800)
    }
  }

  # Treat null properties as omitted.
  configured_destinations = {
    for name, destination in local.destinations : name => { for key, value in destination : key => value if value != null }
  }
  routes = [for route in try(concat(var.routes, []), []) : try({ for key, value in route : key => value if value != null }, {})]

  # Pass all properties to the functions except deployment-only ones, and convert queue and bus ARNs to the relay's format.
  destination_settings = {
    for name, destination in local.configured_destinations : name => merge(
      { for key, value in destination : key => value if !contains(["keyArn", "securityGroupId", "queueArn", "eventBusArn", "lagThresholdSeconds"], key) },
      {
        for key, arn in destination : "queueUrl" => format(
          "https://sqs.%s.%s/%s/%s", local.region, data.aws_partition.current.dns_suffix, split(":", arn)[4], split(":", arn)[5]
        ) if key == "queueArn"
      },
      { for key, arn in destination : (destination.type == "eventbridge" ? "eventBusName" : key) => arn if key == "eventBusArn" },
    )
  }
}
