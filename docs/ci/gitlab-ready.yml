# Asks Bakewatch whether a version may be deployed. A no fails the job, so later stages don't run.
# Set the CI/CD variables BAKEWATCH_URL and BAKEWATCH_TOKEN (masked), and for your own CA BAKEWATCH_TLS_CA (of the type File).
# With the Helm chart, the token is its pipeline-token. Add the namespace of your Ingress controller, or of your runners, to its
# value networkPolicy.namespaces. Behind an Ingress, the URL is its value externalURL.
# For NATS, set NATS_URL instead and, if the daemon needs them, NATS_CREDS and BAKEWATCH_KEY_FILE of the type File.
spec:
  inputs:
    service:      { description: "The name in the plan. With the chart, it has its namespace: checkout.shop.", default: $CI_PROJECT_NAME }
    version:      { description: The version that should go live., default: $CI_COMMIT_SHA }
    commit:       { description: "What the version was built from. To go back to an old version, name its commit or none.", default: $CI_COMMIT_SHA }
    environment:  { description: Where it should go live., default: production }
    reversible:   { description: "false if this version can't be rolled back, such as after a migration, or true. Write it in quotes. Default: what the plan says.", default: "" }
    notes:        { description: Release notes., default: "" }
    known-issues: { description: "What is known not to work, or none.", default: "" }
    wait:         { description: "With true, keep asking after a no, such as for approvals.", type: boolean, default: false }
    timeout:      { description: How long to wait., default: 2h }
    fail-open:    { description: "With true, 5s without an answer over NATS are only a warning. Set false if a policy forbids that.", type: boolean, default: true }
    fail-open-http: { description: "The same over HTTP. Set it only once the job has had an answer.", type: boolean, default: false }
    stage:        { description: A stage before the one that deploys., default: test }
    rules:        { description: The same as those of the job that deploys., type: array, default: [{ if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH }] }
    image:        { description: "An image with a shell, and bakewatch or curl.", default: "golang:1.27" }
    release:      { description: "The version to download from releases-url, if Bakewatch isn't installed.", default: 0.7.0 }
    releases-url: { description: "Where your releases are, each in a folder such as v1.2.3. Required unless Bakewatch is installed.", default: "" }
---
"bakewatch ready $[[ inputs.environment ]]":
  stage: $[[ inputs.stage ]]
  rules: $[[ inputs.rules ]]
  image: $[[ inputs.image ]]
  timeout: $[[ inputs.timeout ]]
  variables: # never in the script's text, where a value could become a command
    GIT_STRATEGY: none
    BAKEWATCH_CI_SERVICE: $[[ inputs.service ]]
    BAKEWATCH_CI_VERSION: $[[ inputs.version ]]
    BAKEWATCH_CI_COMMIT: $[[ inputs.commit ]]
    BAKEWATCH_CI_ENVIRONMENT: $[[ inputs.environment ]]
    BAKEWATCH_CI_NOTES: $[[ inputs.notes ]]
    BAKEWATCH_CI_KNOWN_ISSUES: $[[ inputs.known-issues ]]
    BAKEWATCH_CI_TIMEOUT: $[[ inputs.timeout ]]
    BAKEWATCH_CI_REVERSIBLE: $[[ inputs.reversible ]]
    BAKEWATCH_CI_RELEASE: $[[ inputs.release ]]
    BAKEWATCH_CI_RELEASES_URL: $[[ inputs.releases-url ]]
  before_script: [] # not the pipeline's default
  script:
    - |
      if [ -n "${BAKEWATCH_TO:-}" ]; then echo "Skipped: this is Bakewatch's own rollback."; exit 0; fi
      case $BAKEWATCH_CI_REVERSIBLE in "" | true | false) ;; *) echo "reversible must be true, false or empty" >&2; exit 2 ;; esac
      if ! command -v bakewatch >/dev/null; then
        private=$(mktemp -d)
        trap 'rm -rf "$private"' EXIT
        platform=$(uname -sm | sed 's/Linux /linux_/; s/Darwin /darwin_/; s/x86_64$/amd64/; s/aarch64$/arm64/')
        release=${BAKEWATCH_CI_RELEASE#v}
        name=bakewatch_${release}_$platform
        download() { curl --silent --show-error --location --retry 3 --max-time 300 --write-out '%{http_code}' --output "$private/$1" "$BAKEWATCH_CI_RELEASES_URL/v$release/$2"; }
        if [ "$release" = none ]; then # only for a GOPROXY that serves your own copy under this name
          GOBIN=$private go install github.com/bakewatch/bakewatch/cmd/bakewatch@latest
        else
          if [ -z "$BAKEWATCH_CI_RELEASES_URL" ]; then echo "bakewatch isn't installed. Set the input releases-url, or an image that has it." >&2; exit 2; fi
          status=$(download sums "bakewatch_${release}_checksums.txt") || status=none
          if [ "$status" = 200 ]; then status=$(download archive "$name.tar.gz") || status=none; fi
          if [ "$status" != 200 ]; then echo "Can't download $name (HTTP status: $status). Check release and releases-url, or try again." >&2; exit 1; fi
          sum=$({ sha256sum 2>/dev/null || shasum -a 256; } <"$private/archive")
          if ! grep -qxF "${sum%% *}  $name.tar.gz" "$private/sums"; then echo "$name.tar.gz has a wrong checksum, so nothing was run. Check releases-url." >&2; exit 1; fi
          tar -xzf "$private/archive" -C "$private" --strip-components 1 "$name/bakewatch"
        fi
        PATH=$private:$PATH
      fi
      set -- --service "$BAKEWATCH_CI_SERVICE" --version "$BAKEWATCH_CI_VERSION" --environment "$BAKEWATCH_CI_ENVIRONMENT" \
        ${BAKEWATCH_CI_REVERSIBLE:+"--reversible=$BAKEWATCH_CI_REVERSIBLE"} \
        --by "$GITLAB_USER_LOGIN" --commit "$BAKEWATCH_CI_COMMIT" --link "pipeline=$CI_PIPELINE_URL" --notes "$BAKEWATCH_CI_NOTES" \
        ${BAKEWATCH_CI_KNOWN_ISSUES:+"--known-issue=$BAKEWATCH_CI_KNOWN_ISSUES"} ${NATS_CREDS:+"--creds=$NATS_CREDS"}
      if [ "$[[ inputs.wait ]]" = true ]; then set -- "$@" --wait "$BAKEWATCH_CI_TIMEOUT"; fi
      fail_open=false
      if [ -n "${NATS_URL:-}${BAKEWATCH_STORE:-}" ]; then
        fail_open=$[[ inputs.fail-open ]]
      elif [ -n "${BAKEWATCH_URL:-}" ]; then
        fail_open=$[[ inputs.fail-open-http ]]
        if [ "$fail_open" != true ]; then set -- "$@" --timeout 1m; fi # outlasts a restart
      fi
      bakewatch ready "$@" "--fail-open=$fail_open"
