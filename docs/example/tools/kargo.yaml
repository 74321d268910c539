# For [events.kargo] with use = "kargo" and token_file. Add this step after the one that deploys: the bake
# waits for the new pods. The Stage is the environment. The body can also set service, environment and version.
# The chart sees rollouts without this step, and has gates in docs/ci/kargo.yaml. To announce to it all the same, send its
# pipeline-token to /events/pipeline-token, set service, and add Kargo's namespace to its value networkPolicy.namespaces.
- uses: http
  retry: {errorThreshold: 17, timeout: 10m}   # Kargo's pauses double from 5ms, so 17 tries take over 5 minutes
  config:
    method: POST
    url: https://bakewatch.example.com/events/kargo
    headers:
      - {name: Authorization, value: "Bearer ${{ secret('bakewatch').token }}"}
      - {name: Content-Type, value: application/json}
    body: |
      ${{ quote({"kargo": ctx, "image": imageFrom("registry.example.com/shop")}) }}
    successExpression: response.status == 202
    failureExpression: response.status != 202 && response.status < 500
