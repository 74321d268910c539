# Add this to spec.analysis of a Canary, and set the version where you set the image's tag. After a no, Flagger waits
# and asks again. Flagger's load tester calls Bakewatch, because Flagger itself can't read a token from a Secret and logs no reason.
# 1. Put the chart's read-token into the Secret bakewatch-gate in the load tester's namespace, under the key token.
#    Anyone who can reach the load tester can read the token, so don't use one with more permissions.
# 2. Add this to the load tester's values:
#      env: [{name: BAKEWATCH_TOKEN, valueFrom: {secretKeyRef: {name: bakewatch-gate, key: token}}}]
# 3. Add the load tester's namespace to the chart's value networkPolicy.namespaces.
webhooks:
  - name: bakewatch-ready
    type: confirm-rollout
    url: http://flagger-loadtester.test/
    timeout: 15s
    metadata:
      type: bash
      cmd: |
        url='http://bakewatch.bakewatch.svc:9595/api/v1/ready?service=checkout.shop&environment=production&version=2.4.0'
        fail_open=false # once the gate has had an answer, true lets releases through an outage
        reply=$(curl --silent --show-error --max-time 5 --header @- --write-out '\n%{http_code} %{content_type}' "$url&fail_open=$fail_open" \
          <<<"Authorization: Bearer $BAKEWATCH_TOKEN")
        curl_exit=$?
        echo "$reply" | tail -c 8000
        case $curl_exit/$(tail -n 1 <<<"$reply") in
          0/200*json*) if grep -q '"ready": *true' <<<"$reply"; then exit 0; fi ;;
          0/403*application/json*) exit 1 ;; # a no
          0/*problem+json) ;; # Bakewatch refuses the token, or is a standby
          7/* | 28/* | 52/* | 56/* | 0/50[234]*) # refused, timed out, cut off, or a proxy's error
            if [ "$fail_open" = true ]; then echo "Warning: Bakewatch didn't answer. The version goes ahead unchecked."; exit 0; fi ;;
        esac
        echo "Error: no yes or no from Bakewatch. Check the address, BAKEWATCH_TOKEN and the chart's networkPolicy.namespaces."
        exit 1
