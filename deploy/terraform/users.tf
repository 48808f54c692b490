# The secrets start empty. The migration generates each password and creates its user, so Terraform never sees one.
resource "aws_secretsmanager_secret" "user" {
  for_each = local.users

  # A deleted secret's name stays reserved for weeks, so a fixed name would fail the first apply after a destroy.
  name_prefix = "${local.name}-${each.key}-"
  description = "Outbox ${var.installation}: database user of the ${each.key} function"
  kms_key_id  = var.user_secrets_key_arn
  tags        = var.tags
}

resource "aws_lambda_permission" "rotation" {
  statement_id   = "Rotation"
  action         = "lambda:InvokeFunction"
  function_name  = aws_lambda_function.migrate.function_name
  principal      = "secretsmanager.amazonaws.com"
  source_account = local.account
}

resource "aws_secretsmanager_secret_rotation" "user" {
  for_each = var.password_rotation_days == 0 ? [] : local.users

  secret_id           = aws_secretsmanager_secret.user[each.key].arn
  rotation_lambda_arn = aws_lambda_function.migrate.arn
  rotate_immediately  = false

  rotation_rules {
    automatically_after_days = var.password_rotation_days
  }

  depends_on = [aws_lambda_permission.rotation, aws_lambda_invocation.migration]
}
