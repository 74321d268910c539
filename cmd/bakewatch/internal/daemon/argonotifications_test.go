package daemon

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestArgoNotificationOfAChangedVariableIsADeployment(t *testing.T) {
	h := startHTTPEventTest(t, "[events.token]\nuse = 'argo-rollouts'\ntoken_file = 'secret'\n")
	for revision := range 2 {
		h.postWithToken(http.StatusAccepted, "", fmt.Sprintf(`{"step": "finished", "rollout": {
			"metadata": {"name": "shop", "annotations": {"rollout.argoproj.io/revision": "%d"}},
			"spec": {"template": {"spec": {"containers": [{"image": "shop:1.0", "env": [{"name": "POOL", "value": "%[1]d"}]}]}}}}}`, revision+1))
	}
	expectTrueEventually(t, "the configuration is live", func() bool {
		return strings.HasPrefix(fetchLiveVersionFromTestDaemon(t, h.Daemon, "shop"), "1.0+config.")
	})
}
