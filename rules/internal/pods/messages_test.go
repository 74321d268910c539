package pods

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/judge/course"
)

func TestOnlyKnownWordsSayWhoseTroubleItIs(t *testing.T) {
	t.Parallel()
	for want, texts := range map[course.Obstacle][]string{
		ofRelease: {
			`ErrImagePull failed to resolve reference "r.io/NAME:NAME": r.io/NAME:NAME: not found`,
			`ImagePullBackOff initializing source docker://r.io/shop:NAME: reading manifest NAME in r.io/NAME: manifest unknown`,
			`ErrImagePull no image found in image index for architecture "arm64"`,
			`CreateContainerConfigError secret "NAME" not found`,
			`CreateContainerConfigError container's runAsUser breaks non-root policy (pod: "a", container: NAME)`,
			"CreateContainerError container create failed: executable file `NAME` not found in $PATH",
			`CreateContainerError msg="unable to start container process: exec: \"/NAME\": stat /NAME: no such file or directory"`,
		},
		ofAccess: {
			`ErrImagePull reading manifest NAME in r.io/shop: requested access to the resource is denied`,
			`ErrImagePull pull access denied, repository does not exist or may require authorization`,
		},
		ofCluster: {
			`ErrImagePull reading manifest NAME in r.io/shop: received unexpected HTTP status: 503 Service Unavailable`,
			`ErrImagePull failed to authorize: dial tcp 127.0.0.1:443: i/o timeout`,
			`CreateContainerError context deadline exceeded`,
		},
		ofUnknown: {
			`ErrImagePull r.io/NAME:NAME is in quarantine`,
			`ErrImagePull (Mirrors also failed: [manifest unknown]): connection refused`,
			`ErrImagePull content digest sha256:1f: not found`,
			`CreateContainerError unable to retrieve OCI runtime error: exec: "runc": executable file not found in $PATH`,
			`Evicted Pod ephemeral local storage usage exceeds the total limit of containers 1Gi.`,
			`NewReason connection refused`,
		},
	} {
		for _, text := range texts {
			for _, name := range []string{"shop", "512", "401", "timeout", "denied", "notfound", "eof"} {
				reason, message, _ := strings.Cut(strings.ReplaceAll(text, "NAME", name), " ")
				if got := recognize(reason, message); got != want {
					t.Errorf("%s: %s: got %d, want %d", reason, message, got, want)
				}
			}
		}
	}
}
