# The handlers bundle the AWS SDK, so users get its fixes only through a release of this package.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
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
      other:
        patterns: ['*']
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
