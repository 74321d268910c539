name: Bakewatch
description: Announce a deployment to Bakewatch, and wait until it has passed.

inputs:
  service:     { description: The name in the plan., default: "${{ github.event.repository.name }}" }
  version:     { description: The version that went live., default: "${{ github.sha }}" }
  environment: { description: Where it went live., default: production }
  wait:        { description: "With true, the step fails unless the version passes or people keep it.", default: "false" }
  timeout:     { description: How long to wait., default: 2h }
  nats-url:    { description: "The daemon's NATS. Default: $NATS_URL." }
  nats-creds:  { description: The content of a NATS credentials file. }
  key:         { description: "The content of a key file, if the daemon requires signed events." }

outputs:
  id: { description: "The event's ID, for bakewatch wait and show.", value: "${{ steps.announce.outputs.id }}" }

runs:
  using: composite
  steps:
    - id: announce
      shell: bash
      env: # never in the script's text, where a value could become a command
        SERVICE: ${{ inputs.service }}
        VERSION: ${{ inputs.version }}
        ENVIRONMENT: ${{ inputs.environment }}
        WAIT: ${{ inputs.wait }}
        TIMEOUT: ${{ inputs.timeout }}
        URL: ${{ inputs.nats-url }}
        CREDS: ${{ inputs.nats-creds }}
        KEY: ${{ inputs.key }}
      run: |
        case $WAIT in true | false) ;; *) echo "wait must be true or false" >&2; exit 2 ;; esac
        private=$(mktemp -d)
        trap 'rm -rf "$private"' EXIT
        if ! command -v bakewatch >/dev/null; then
          echo "Building bakewatch. Install it on the runner to save these minutes."
          GOTOOLCHAIN=auto go build -C "$GITHUB_ACTION_PATH/../.." -o "$private/" ./cmd/bakewatch
          PATH=$private:$PATH
        fi
        printf '%s\n' "$CREDS" >"$private/creds"
        printf '%s\n' "$KEY" >"$private/key"
        export NATS_URL=${URL:-${NATS_URL:-}}

        id=$(bakewatch announce --service "$SERVICE" --version "$VERSION" --environment "$ENVIRONMENT" \
          --by "$GITHUB_ACTOR" --commit "$GITHUB_SHA" --link "pipeline=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID" \
          ${CREDS:+"--creds=$private/creds"} ${KEY:+"--key=$private/key"})
        echo "id=$id" >>"$GITHUB_OUTPUT"
        if [ "$WAIT" = true ]; then
          bakewatch wait "$id" --environment "$ENVIRONMENT" --timeout "$TIMEOUT" ${CREDS:+"--creds=$private/creds"} || [ $? = 7 ] # kept by vote
        fi
