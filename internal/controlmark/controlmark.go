// Package controlmark has the marks of a control's objects in Kubernetes. The executor writes them. The daemon's
// inventory and replay read them.
package controlmark

import (
	"crypto/sha256"
	"strings"
)

const (
	// Label is on the Job, the ReplicaSet and the pod. Its value tells one control from another.
	Label = "bakewatch.dev/control"
	// DeploymentAnnotation is on the ReplicaSet, which the Deployment must not own.
	DeploymentAnnotation = "bakewatch.dev/control-of"
	// TemplateAnnotation is on the ReplicaSet. It is the hash of the target's template, from which its own differs a little.
	TemplateAnnotation = "bakewatch.dev/control-template"
)

// Kubernetes writes a template's hash as a number of up to ten digits, with these letters for them.
const (
	hashDigits = "456789bcdf"
	hashZero   = "4"
	hashLength = 10
)

// Hash ends the name of a control's ReplicaSet. It looks like a revision's, so queries for the Deployment's pods find the
// control's too. But it begins with a zero, which no real one does.
func Hash(deployment, key string) string {
	sum := sha256.Sum256([]byte(deployment + "/" + key))
	hash := []byte(hashZero)
	for _, b := range sum[:hashLength-len(hashZero)] {
		hash = append(hash, hashDigits[int(b)%len(hashDigits)])
	}
	return string(hash)
}

// IsReplicaSet reports whether a name is that of a control's ReplicaSet. It is for metrics, which don't have the Label.
func IsReplicaSet(name string) bool {
	hash := name[strings.LastIndex(name, "-")+1:]
	return len(hash) == hashLength && strings.HasPrefix(hash, hashZero)
}
