package pods

import (
	"regexp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
)

// Whose trouble a reason or a message means.
const (
	ofRelease = course.NoObstacle
	ofCluster = course.ClusterObstacle
	ofAccess  = course.DeniedAccess
	ofUnknown = course.UnknownObstacle
)

// knownReason is one of Kubernetes' reasons why a pod doesn't run.
type knownReason struct {
	symptom symptom
	// alone is what it means without a message, or with any if there is no list of them.
	alone    course.Obstacle
	messages []knownMessage
}

const failedCreate, evicted = "FailedCreate", "Evicted"

var knownReasons = map[string]knownReason{
	"CrashLoopBackOff":   {crashing, ofUnknown, nil}, // these are the release's once a crash is counted
	"Terminated":         {crashing, ofUnknown, nil},
	"PostStartHookError": {crashing, ofUnknown, nil},
	"RunContainerError":  {crashing, ofUnknown, setupMessages},

	"ErrImagePull":              {noImage, ofUnknown, pullMessages},
	"ImagePullBackOff":          {noImage, ofUnknown, pullMessages},
	"InvalidImageName":          {noImage, ofRelease, nil},
	"ErrImageNeverPull":         {noImage, ofRelease, nil},
	"SignatureValidationFailed": {noImage, ofRelease, pullMessages},
	"RegistryUnavailable":       {noImage, ofCluster, nil},

	"CreateContainerConfigError": {noConfig, ofUnknown, setupMessages},
	"FailedMount":                {noConfig, ofUnknown, setupMessages},
	"CreateContainerError":       {noStart, ofUnknown, setupMessages},

	"ContainerCreating":      {starting, ofUnknown, nil},
	"PodInitializing":        {starting, ofUnknown, nil},
	"ReadinessGatesNotReady": {starting, ofUnknown, nil},

	"Unschedulable":          {heldUp, ofCluster, nil},
	"SchedulingGated":        {heldUp, ofCluster, nil},
	"FailedAttachVolume":     {heldUp, ofCluster, nil},
	"FailedCreatePodSandBox": {heldUp, ofCluster, nil},
	"NodeNotReady":           {heldUp, ofCluster, nil},
	"NodeUnderPressure":      {heldUp, ofCluster, nil},
	failedCreate:             {heldUp, ofCluster, refusalMessages},
	evicted:                  {heldUp, ofCluster, evictionMessages},
}

// knownMessage has words with a space in them. No name of an image, a tag or a Secret can match those.
type knownMessage struct {
	means course.Obstacle
	words *regexp.Regexp
}

func known(means course.Obstacle, words string) knownMessage {
	return knownMessage{means, regexp.MustCompile("(?i)" + words)}
}

// outageMessages are Go's and the kernel's, so every program has them.
var outageMessages = []knownMessage{
	known(ofCluster, `(i/o|handshake) timeout|timeout exceeded|timed out|deadline exceeded|context canceled`),
	known(ofCluster, `connection (refused|reset)|network is unreachable|no route to host|server misbehaving|(unexpected|:) EOF($|[;:] )`),
	known(ofCluster, `no space left on device|input/output error`),
}

// pullMessages leave out "no such host": a typo in the image's name gives that too.
var pullMessages = slices.Concat(outageMessages, []knownMessage{
	known(ofRelease, `not found|code = NotFound|no match for platform|invalid reference format`), // containerd
	known(ofRelease, `(manifest|name) unknown|repository name not known`),                        // registries
	known(ofRelease, `no image found in (manifest list|image index)|source image rejected`),      // CRI-O
	known(ofUnknown, `content digest|executable file|404 Not Found`),                             // what isn't found may not be the image

	known(ofAccess, `pull access denied|authorization failed|no basic auth credentials`),                     // containerd
	known(ofAccess, `access to the resource is denied|authentication required|(^| )(denied|unauthorized): `), // registries
	known(ofAccess, `invalid username/password`),                                                             // CRI-O
	known(ofAccess, `401 Unauthorized|403 Forbidden`),

	known(ofCluster, `pull QPS exceeded`),                              // kubelet
	known(ofCluster, `too many requests|toomanyrequests: |rate limit`), // registries
	known(ofCluster, `internal server error|bad gateway|service (temporarily )?unavailable|gateway time-?out|HTTP status: 5\d\d`),
	known(ofCluster, `certificate has expired`),
})

var setupMessages = slices.Concat(outageMessages, []knownMessage{
	known(ofRelease, `(configmap|secret)s? "[^"]*" not found|couldn't find key|references non-existent`),   // kubelet
	known(ofRelease, `container has runAsNonRoot|breaks non-root policy`),                                  // kubelet
	known(ofRelease, `no command specified|no users found|unable to find user`),                            // containerd and CRI-O
	known(ofRelease, `(process|create failed).*executable file .*not found|^(exec: \S+ )?executable file`), // runc and crun
	known(ofRelease, `process.* exec: .*(no such file or directory|permission denied)|exec format error`),  // runc

	known(ofCluster, `failed to sync \w+ cache`),                          // kubelet
	known(ofCluster, `failed to reserve container name|name is reserved`), // containerd and CRI-O, under load
})

// refusalMessages leave out policies: either they or the release may have changed.
var refusalMessages = slices.Concat(outageMessages, []knownMessage{known(ofCluster, `exceeded quota|failed calling webhook`)})

// evictionMessages leave out a pod that has exceeded its own limits.
var evictionMessages = []knownMessage{known(ofCluster, `node was low on resource|node had condition`)}

// bareBackOff is all that older kubelets say between two pulls.
var bareBackOff = regexp.MustCompile(`^Back-off pulling image( \S+)?$`)

// recognize says whose trouble it is. That is unknown if no known words match, or if they disagree.
func recognize(reason, message string) course.Obstacle {
	r, isKnown := knownReasons[reason]
	if isKnown && (message == "" || r.messages == nil) {
		return r.alone
	}
	var meanings []course.Obstacle
	for _, m := range r.messages {
		if m.words.MatchString(message) {
			meanings = append(meanings, m.means)
		}
	}
	if len(slices.Compact(meanings)) != 1 {
		return ofUnknown
	}
	return meanings[0]
}
