# Announces a deployment to Bakewatch, and waits until it has passed.
# Set the CI/CD variables BAKEWATCH_URL and BAKEWATCH_TOKEN (masked), and for your own CA BAKEWATCH_TLS_CA (of the type File).
# With the Helm chart, the token is its pipeline-token. Add the namespace of your Ingress controller, or of your runners, to its
# value networkPolicy.namespaces. Behind an Ingress, the URL is its value externalURL.
# For NATS, set NATS_URL instead and, if the daemon needs them, NATS_CREDS and BAKEWATCH_KEY_FILE of the type File.
spec:
  inputs:
    service:     { description: "The name in the plan. With the chart, it has its namespace: checkout.shop.", default: $CI_PROJECT_NAME }
    version:     { description: The version that went live., default: $CI_COMMIT_SHA }
    environment: { description: Where it went live., default: production }
    reversible:  { description: "false if this version can't be rolled back, such as after a migration, or true. Write it in quotes. Default: what the plan says.", default: "" }
    wait:        { description: "With true, the job fails unless the version passes or people keep it.", type: boolean, default: false }
    timeout:     { description: How long to wait., default: 2h }
    after:       { description: "The job that deploys. With the step started, the job before that one.", default: deploy }
    step:        { description: "started, finished or failed. Include this file once for each.", default: finished }
    stage:       { description: "With the step started, a stage before that of the job that deploys.", default: .post }
    name:        { description: "Added to the job's name, if two steps follow the same job.", default: "" }
    when:        { description: "With the step failed, on_failure.", default: on_success }
    rules:       { description: The same as those of that job., type: array, default: [{ if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH }] }
    image:       { description: "An image with a shell, and bakewatch or curl.", default: "golang:1.27" }
    release:     { description: "The version to download from releases-url, if Bakewatch isn't installed.", default: 0.7.0 }
    releases-url: { description: "Where your releases are, each in a folder such as v1.2.3. Required unless Bakewatch is installed.", default: "" }
---
"bakewatch $[[ inputs.after ]]$[[ inputs.name ]]":
  stage: $[[ inputs.stage ]]
  when: $[[ inputs.when ]]
  needs: [{ job: "$[[ inputs.after ]]", artifacts: false }]
  rules: $[[ inputs.rules ]]
  image: $[[ inputs.image ]]
  timeout: $[[ inputs.timeout ]]
  variables: # never in the script's text, where a value could become a command
    GIT_STRATEGY: none
    BAKEWATCH_CI_SERVICE: $[[ inputs.service ]]
    BAKEWATCH_CI_STEP: $[[ inputs.step ]]
    BAKEWATCH_CI_VERSION: $[[ inputs.version ]]
    BAKEWATCH_CI_ENVIRONMENT: $[[ inputs.environment ]]
    BAKEWATCH_CI_REVERSIBLE: $[[ inputs.reversible ]]
    BAKEWATCH_CI_RELEASE: $[[ inputs.release ]]
    BAKEWATCH_CI_RELEASES_URL: $[[ inputs.releases-url ]]
  before_script: [] # not the pipeline's default
  script:
    - |
      if [ -n "${BAKEWATCH_TO:-}" ]; then echo "Skipped: this is Bakewatch's own rollback."; exit 0; fi
      case $BAKEWATCH_CI_REVERSIBLE in "" | true | false) ;; *) echo "reversible must be true, false or empty" >&2; exit 2 ;; esac
      case $BAKEWATCH_CI_STEP in started | finished | failed) ;; *) echo "step must be started, finished or failed" >&2; exit 2 ;; esac
      private=$(mktemp -d) id= waits="$[[ inputs.wait ]]"
      trap 'rm -rf "$private"' EXIT
      if [ "$BAKEWATCH_CI_STEP" != finished ]; then waits=false; fi

      # Without the program, curl announces first, so that the watch doesn't wait for a download or a build.
      quote() { printf '"'; printf '%s\n' "$1" | sed 's/[\\"]/\\&/g; s/[[:cntrl:]]/ /g; $!s/$/\\n/' | while IFS= read -r line; do printf %s "$line"; done; printf '"'; }
      call() { printf 'header = %s\n' "$(quote "Authorization: Bearer $BAKEWATCH_TOKEN")" | curl --config - --silent --fail --max-time 10 ${BAKEWATCH_TLS_CA:+--cacert "$BAKEWATCH_TLS_CA"} "$@"; }
      post() { # fails unless the daemon at $1 has stored the event with the fields $2
        events=$(call "${1%/}/api/v1/caller" | sed -n 's|.*"events_path": *"\(/events[^"]*\)".*|\1|p')
        [ -n "$events" ] && call --header 'Content-Type: application/json' --data-binary "{$2}" "${1%/}$events" >"$private/answer" || return 1
        sed -n -E 's/.*"warning": *"(([^"\\]|\\.)*)".*/Warning: \1/p' "$private/answer" >&2
        grep -q '"event"' "$private/answer"
      }
      if [ -n "${BAKEWATCH_URL:-}" ] && [ -n "${BAKEWATCH_TOKEN:-}" ] && [ -z "${NATS_URL:-}${BAKEWATCH_STORE:-}" ] && ! command -v bakewatch >/dev/null; then
        new=$BAKEWATCH_CI_SERVICE-$BAKEWATCH_CI_VERSION-${private##*.}
        fields="\"id\":$(quote "$new"),\"service\":$(quote "$BAKEWATCH_CI_SERVICE"),\"version\":$(quote "$BAKEWATCH_CI_VERSION"),\"environment\":$(quote "$BAKEWATCH_CI_ENVIRONMENT")"
        fields="$fields,\"strategy\":\"rolling\",\"by\":$(quote "$GITLAB_USER_LOGIN"),\"commit\":$(quote "$CI_COMMIT_SHA"),\"links\":{\"pipeline\":$(quote "$CI_PIPELINE_URL")}"
        if [ -n "$BAKEWATCH_CI_REVERSIBLE" ]; then fields="$fields,\"reversible\":$BAKEWATCH_CI_REVERSIBLE"; fi
        if [ "$BAKEWATCH_CI_STEP" = failed ]; then fields="$fields,\"step\":\"cancelled\",\"failure_status\":\"failed\""; else fields="$fields,\"step\":\"$BAKEWATCH_CI_STEP\""; fi
        if post "$BAKEWATCH_URL" "$fields"; then id=$new; echo "Announced $id."; fi
        if [ -n "$id" ] && [ "$waits" = false ]; then exit 0; fi
      fi

      if ! command -v bakewatch >/dev/null; then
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
      [ -n "$id" ] || id=$(bakewatch announce --step "$BAKEWATCH_CI_STEP" --service "$BAKEWATCH_CI_SERVICE" --version "$BAKEWATCH_CI_VERSION" --environment "$BAKEWATCH_CI_ENVIRONMENT" \
        ${BAKEWATCH_CI_REVERSIBLE:+"--reversible=$BAKEWATCH_CI_REVERSIBLE"} \
        --by "$GITLAB_USER_LOGIN" --commit "$CI_COMMIT_SHA" --link "pipeline=$CI_PIPELINE_URL" ${NATS_CREDS:+"--creds=$NATS_CREDS"})
      if [ "$waits" = true ]; then
        bakewatch wait "$id" --environment "$BAKEWATCH_CI_ENVIRONMENT" ${NATS_CREDS:+"--creds=$NATS_CREDS"} || [ $? = 7 ] # kept by vote
      fi
