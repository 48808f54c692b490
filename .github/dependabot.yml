# The handlers bundle the AWS SDK, so users get its fixes only through a release of this package.
version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /examples/serverless]
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    # Peer ranges say what users may install, so an update must not narrow them.
    versioning-strategy: increase-if-necessary
    groups:
      aws-sdk:
        patterns: ['@aws-sdk/*', '@smithy/*']
      aws-cdk:
        patterns: ['aws-cdk', 'aws-cdk-lib', 'constructs', 'cdk-nag']
      # These updates often require changes to the code, which shouldn't block the other updates.
      linters:
        patterns: ['oxfmt', 'oxlint*', 'knip']
      other:
        patterns: ['*']
        exclude-patterns: ['oxfmt', 'oxlint*', 'knip']
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
