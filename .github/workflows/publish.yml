name: Publish

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  check:
    uses: ./.github/workflows/ci.yml

  release-check:
    uses: ./.github/workflows/ci.yml
    with:
      release: true

  # Any code in this job can publish the package. Don't run stages here: some run third-party install scripts.
  publish:
    needs: [check, release-check]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      # npm's trusted publishing accepts the workflow's identity, so there is no token to store.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - name: Check that the tag names the version
        run: |
          expected="v$(jq -r .version package.json)"
          if [ "$GITHUB_REF_NAME" != "$expected" ]; then
            echo "The tag is $GITHUB_REF_NAME. By package.json it must be $expected." >&2
            exit 1
          fi
      - run: npm ci --ignore-scripts
      - name: Name the repository, as provenance requires
        run: npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm publish --access public --tag ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}
