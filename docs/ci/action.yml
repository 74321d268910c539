# With the Helm chart, token is its pipeline-token. Add the namespace of your Ingress controller, or of your runners, to its
# value networkPolicy.namespaces. Behind an Ingress, url is its value externalURL.
name: Bakewatch
description: Ask Bakewatch whether a version is ready, or announce its deployment and wait until it has passed.

inputs:
  url:         { description: "The daemon's HTTP address. Default: $BAKEWATCH_URL, unless a NATS is named." }
  token:       { description: "A token that may announce and read. Default: $BAKEWATCH_TOKEN." }
  tls-ca:      { description: "The certificate of your own CA, as PEM." }
  command:     { description: "ready before the deployment, or announce.", default: announce }
  step:        { description: "For announce: started before the deployment, finished after it, or failed if it fails.", default: finished }
  service:     { description: "The name in the plan. With the chart, it has its namespace: checkout.shop.", default: "${{ github.event.repository.name }}" }
  version:     { description: The version that goes live., default: "${{ github.sha }}" }
  commit:      { description: "What the version was built from. To go back to an old version, name its commit or none.", default: "${{ github.sha }}" }
  environment: { description: Where it goes live., default: production }
  reversible:  { description: "false if this version can't be rolled back, such as after a migration, or true. Default: what the plan says." }
  notes:       { description: Release notes. }
  known-issues: { description: "What is known not to work, or none." }
  wait:        { description: "With true, announce fails unless the version passes or people keep it, and ready keeps asking after a no.", default: "false" }
  timeout:     { description: How long to wait., default: 2h }
  fail-open:   { description: "With true, ready only warns after 5s without an answer. Default: false, but true over NATS." }
  nats-url:    { description: "The daemon's NATS, instead of url. Default: $NATS_URL." }
  nats-creds:  { description: The content of a NATS credentials file. }
  key:         { description: "The content of a key file, if the daemon requires signed events on NATS." }
  release:     { description: "The version to download from releases-url, if Bakewatch isn't installed.", default: 0.7.0 }
  releases-url: { description: "Where your releases are, each in a folder such as v1.2.3. Without it, this Action's source is built with Go." }

outputs:
  id: { description: "The event's ID, for bakewatch wait and show.", value: "${{ steps.announce.outputs.id }}" }

runs:
  using: composite
  steps:
    - id: announce
      shell: bash
      env: # never in the script's text, where a value could become a command
        COMMAND: ${{ inputs.command }}
        STEP: ${{ inputs.step }}
        SERVICE: ${{ inputs.service }}
        VERSION: ${{ inputs.version }}
        COMMIT: ${{ inputs.commit }}
        ENVIRONMENT: ${{ inputs.environment }}
        REVERSIBLE: ${{ inputs.reversible }}
        NOTES: ${{ inputs.notes }}
        KNOWN_ISSUES: ${{ inputs.known-issues }}
        FAIL_OPEN: ${{ inputs.fail-open }}
        WAIT: ${{ inputs.wait }}
        TIMEOUT: ${{ inputs.timeout }}
        URL: ${{ inputs.url }}
        TOKEN: ${{ inputs.token }}
        TLS_CA: ${{ inputs.tls-ca }}
        NATS: ${{ inputs.nats-url }}
        CREDS: ${{ inputs.nats-creds }}
        KEY: ${{ inputs.key }}
        RELEASE: ${{ inputs.release }}
        RELEASES_URL: ${{ inputs.releases-url }}
      run: |
        if [ -n "${BAKEWATCH_TO:-}" ]; then echo "Skipped: this is Bakewatch's own rollback."; exit 0; fi
        case $COMMAND in ready | announce) ;; *) echo "command must be ready or announce" >&2; exit 2 ;; esac
        case $STEP in started | finished | failed) ;; *) echo "step must be started, finished or failed" >&2; exit 2 ;; esac
        case $WAIT in true | false) ;; *) echo "wait must be true or false" >&2; exit 2 ;; esac
        case $REVERSIBLE in "" | true | false) ;; *) echo "reversible must be true, false or empty" >&2; exit 2 ;; esac
        private=$(mktemp -d)
        trap 'rm -rf "$private"' EXIT
        printf '%s\n' "$CREDS" >"$private/creds"
        printf '%s\n' "$KEY" >"$private/key"
        printf '%s\n' "$TLS_CA" >"$private/ca"
        if [ -n "$TOKEN" ]; then export BAKEWATCH_TOKEN=$TOKEN BAKEWATCH_TOKEN_FILE=; fi
        if [ -n "$TLS_CA" ]; then export BAKEWATCH_TLS_CA=$private/ca; fi
        export NATS_URL=${NATS:-${NATS_URL:-}}
        if [ -z "$URL" ] && [ -n "$NATS_URL${BAKEWATCH_STORE:-}" ]; then FAIL_OPEN=${FAIL_OPEN:-true}; else URL=${URL:-${BAKEWATCH_URL:-}}; fi
        if [ -n "$URL" ]; then unset CREDS KEY; fi

        if [ "$COMMAND" = announce ] && [ "$STEP" != finished ]; then WAIT=false; fi
        by=${GITHUB_TRIGGERING_ACTOR:-$GITHUB_ACTOR} pipeline=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID id=

        # Without the program, curl announces first, so that the watch doesn't wait for a download or a build.
        quote() { printf '"'; printf '%s\n' "$1" | sed 's/[\\"]/\\&/g; s/[[:cntrl:]]/ /g; $!s/$/\\n/' | while IFS= read -r line; do printf %s "$line"; done; printf '"'; }
        call() { printf 'header = %s\n' "$(quote "Authorization: Bearer $BAKEWATCH_TOKEN")" | curl --config - --silent --fail --max-time 10 ${BAKEWATCH_TLS_CA:+--cacert "$BAKEWATCH_TLS_CA"} "$@"; }
        post() { # fails unless the daemon at $1 has stored the event with the fields $2
          events=$(call "${1%/}/api/v1/caller" | sed -n 's|.*"events_path": *"\(/events[^"]*\)".*|\1|p')
          [ -n "$events" ] && call --header 'Content-Type: application/json' --data-binary "{$2}" "${1%/}$events" >"$private/answer" || return 1
          sed -n -E 's/.*"warning": *"(([^"\\]|\\.)*)".*/Warning: \1/p' "$private/answer" >&2
          grep -q '"event"' "$private/answer"
        }
        if [ "$COMMAND" = announce ] && [ -n "$URL" ] && [ -n "${BAKEWATCH_TOKEN:-}" ] && ! command -v bakewatch >/dev/null; then
          new=$SERVICE-$VERSION-${private##*.}
          fields="\"id\":$(quote "$new"),\"service\":$(quote "$SERVICE"),\"version\":$(quote "$VERSION"),\"environment\":$(quote "$ENVIRONMENT"),\"strategy\":\"rolling\""
          fields="$fields,\"by\":$(quote "$by"),\"commit\":$(quote "$COMMIT"),\"links\":{\"pipeline\":$(quote "$pipeline")},\"notes\":$(quote "$NOTES")${REVERSIBLE:+,\"reversible\":$REVERSIBLE}"
          if [ -n "$KNOWN_ISSUES" ]; then fields="$fields,\"known_issues\":[$(quote "$KNOWN_ISSUES")]"; fi
          if [ "$by" != "$GITHUB_ACTOR" ]; then fields="$fields,\"authors\":[$(quote "$GITHUB_ACTOR")]"; fi
          if [ "$STEP" = failed ]; then fields="$fields,\"step\":\"cancelled\",\"failure_status\":\"failed\""; else fields="$fields,\"step\":\"$STEP\""; fi
          if post "$URL" "$fields"; then id=$new; echo "Announced $id."; echo "id=$id" >>"$GITHUB_OUTPUT"; fi
          if [ -n "$id" ] && [ "$WAIT" = false ]; then exit 0; fi
        fi

        if ! command -v bakewatch >/dev/null; then
          platform=$(uname -sm | sed 's/Linux /linux_/; s/Darwin /darwin_/; s/x86_64$/amd64/; s/aarch64$/arm64/')
          release=${RELEASE#v}
          if [ -z "$RELEASES_URL" ]; then release=none; fi
          name=bakewatch_${release}_$platform
          download() { curl --silent --show-error --location --retry 3 --max-time 300 --write-out '%{http_code}' --output "$private/$1" "$RELEASES_URL/v$release/$2"; }
          case $release/$platform in
            none/*) status=404 ;;
            */linux_a??64 | */darwin_a??64) status=$(download sums "bakewatch_${release}_checksums.txt") || status=none ;;
            *) status=404 ;;
          esac
          if [ "$status" = 404 ]; then
            echo "There is no release for $platform at releases-url. Building this Action's source with Go, which takes minutes."
            GOTOOLCHAIN=auto go build -C "$GITHUB_ACTION_PATH/../.." -o "$private/" ./cmd/bakewatch
          else
            if [ "$status" = 200 ]; then status=$(download archive "$name.tar.gz") || status=none; fi
            if [ "$status" != 200 ]; then echo "Can't download $name (HTTP status: $status). Try again, or set release to none to build it." >&2; exit 1; fi
            sum=$({ sha256sum 2>/dev/null || shasum -a 256; } <"$private/archive")
            if ! grep -qxF "${sum%% *}  $name.tar.gz" "$private/sums"; then echo "$name.tar.gz has a wrong checksum, so nothing was run. Check releases-url." >&2; exit 1; fi
            tar -xzf "$private/archive" -C "$private" --strip-components 1 "$name/bakewatch"
          fi
          PATH=$private:$PATH
        fi

        set -- --service "$SERVICE" --version "$VERSION" --environment "$ENVIRONMENT" ${REVERSIBLE:+"--reversible=$REVERSIBLE"} ${URL:+"--url=$URL"} \
          --by "$by" --commit "$COMMIT" --link "pipeline=$pipeline" \
          --notes "$NOTES" ${KNOWN_ISSUES:+"--known-issue=$KNOWN_ISSUES"} ${CREDS:+"--creds=$private/creds"} ${KEY:+"--key=$private/key"}
        if [ "$by" != "$GITHUB_ACTOR" ]; then set -- "$@" --author "$GITHUB_ACTOR"; fi # a re-run
        if [ "$COMMAND" = ready ]; then
          if [ "$WAIT" = true ]; then set -- "$@" --wait "$TIMEOUT"; fi
          if [ -n "$URL" ] && [ "$FAIL_OPEN" != true ]; then set -- "$@" --timeout 1m; fi # outlasts a restart
          bakewatch ready "$@" "--fail-open=${FAIL_OPEN:-false}" 2>&1 | while IFS= read -r line; do printf '%s\n' "${line/#Warning: /::warning::}"; done
          exit "${PIPESTATUS[0]}"
        fi

        if [ -z "$id" ]; then
          id=$(bakewatch announce "$@" --step "$STEP")
          echo "id=$id" >>"$GITHUB_OUTPUT"
        fi
        if [ "$WAIT" = true ]; then
          code=0
          bakewatch wait "$id" --environment "$ENVIRONMENT" --timeout "$TIMEOUT" ${URL:+"--url=$URL"} ${CREDS:+"--creds=$private/creds"} >"$private/result" || code=$?
          cat "$private/result"
          [ -s "$private/result" ] || echo "There is no result. The step's log says why." >"$private/result"
          # Indented, so that the name of a route stays text.
          { printf '### Bakewatch\n\n'; sed 's/^/    /' "$private/result"; echo; } >>"${GITHUB_STEP_SUMMARY:-/dev/null}"
          [ "$code" = 7 ] || exit "$code" # 7: kept by vote
        fi
