# Add this to spec.analysis of a Canary, and set the version where you set the image's tag. After a no, Flagger waits
# and asks again. It would also wait if there were no answer, so its load tester asks for it.
webhooks:
  - name: bakewatch-ready
    type: confirm-rollout
    url: http://flagger-loadtester.test/
    timeout: 15s
    metadata:
      type: bash
      cmd: |
        url='http://bakewatch.bakewatch.svc:9595/api/v1/ready?service=checkout&environment=production&version=2.4.0&fail_open=true'
        case $(curl --silent --show-error --max-time 5 --output /dev/stderr --write-out '%{http_code} %{content_type}' "$url") in
          200*) ;;
          *problem+json) exit 1 ;; # Bakewatch answered, such as from a standby or another partition
          000* | 502* | 503* | 504*) echo "Warning: Bakewatch didn't answer. The version goes ahead unchecked." ;;
          *) exit 1 ;;
        esac
