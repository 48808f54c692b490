# Installs what the stages need. Tools are kept between runs, in the folder where the tests of the brokers look for them.
tools="${TMPDIR:-/tmp}/outbox-tools"

# The tools of the stages in stages.sh.
TOOLS=(mysql-8.4 postgres-18 actionlint rabbitmq kafka php chromium python python-example ministack opentofu promtool amtool kubernetes-validate)

# Installs each tool unless it is there, and makes it available to the current stage. The stage ends if that fails.
need() {
  mkdir -p "$tools" && chmod 755 "$tools"
  for tool in "$@"; do
    case $tool in
      php) debian_packages php-cli php-mysql php-illuminate-database ;;
      php-clients) debian_packages php-pgsql php-amqplib ;;
      chromium | pgbouncer) debian_packages "$tool" ;;
      golang) command -v go > /dev/null || { echo 'This stage needs Go 1.27 on the PATH.' >&2; false; } ;;
      java) { command -v mvn && command -v java && command -v openssl; } > /dev/null || debian_packages maven default-jdk-headless openssl ;;
      kafka) need java && fetch kafka > /dev/null ;;
      rabbitmq) fetch rabbitmq > /dev/null ;;
      # MiniStack needs another version of botocore than boto3 does.
      python) python_packages python boto3==1.45.15 cfn-lint==1.65.0 && export OUTBOX_PYTHON="$tools/python/bin/python" ;;
      python-example) python_packages "$tool" --requirement examples/python/serverless/requirements.txt ruff==0.17.9 mypy==2.5.0 ;;
      # Without cbor2, MiniStack cannot answer the AWS provider about alarms.
      ministack) python_packages ministack ministack==1.5.33 cbor2==6.4.1 && export OUTBOX_MINISTACK="$tools/ministack/bin/ministack" ;;
      opentofu)
        bin=$(fetch opentofu) && export PATH="$bin:$PATH" &&
          OUTBOX_AWS_PROVIDER=$(echo "$tools"/opentofu/plugins/*/hashicorp/aws/*/*) && export OUTBOX_AWS_PROVIDER
        ;;
      # Debian's Alertmanager reads its templates from a fixed path.
      amtool) fetch amtool > /dev/null && mkdir -p /usr/share/prometheus && cp -ru "$tools"/amtool/usr/share/prometheus/. /usr/share/prometheus ;;
      kubernetes-validate) python_packages "$tool" "$tool==1.37.0" && export OUTBOX_KUBERNETES_VALIDATE="$tools/$tool/bin/$tool" ;;
      # The simulator is AGPL, so it must never be a dependency. Its own dependencies are pinned too.
      iam-simulate)
        npm_packages "$tool" @cloud-copilot/iam-{simulate@0.1.173,data@0.21.202609261,policy@0.1.109,utils@0.1.82} &&
          export OUTBOX_IAM_SIMULATOR="$tools/$tool"
        ;;
      # These come first on the PATH, because an older pg_dump refuses the tests' server.
      *) bin=$(fetch "$tool") && export PATH="$bin:$PATH" ;;
    esac || exit 1
  done
}

# The locks are for stages that run at the same time.
fetch() { flock "$tools/$1.lock" scripts/fetch-tool.sh "$1" "$tools"; }

debian_packages() (
  flock 9
  dpkg -s "$@" > /dev/null 2>&1 || apt-get install -y -qq "$@" || { apt-get update -qq && apt-get install -y -qq "$@"; }
) 9> "$tools/debian.lock"

npm_packages() {
  flock "$tools/$1.lock" npm install --prefix "$tools/$1" --silent --save-exact --ignore-scripts --no-audit --no-fund "${@:2}"
}

python_packages() (
  flock 9
  [ -x "$tools/$1/bin/pip" ] || python3 -m venv "$tools/$1"
  "$tools/$1/bin/pip" install --quiet --disable-pip-version-check "${@:2}"
) 9> "$tools/$1.lock"
