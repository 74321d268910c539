// Package controlmark has the marks of a control's objects in Kubernetes. The executor writes them, and the daemon's
// inventory reads them.
package controlmark

const (
	// Label is on the Job, the ReplicaSet and the pod. Its value tells one control from another.
	Label = "bakewatch.dev/control"
	// DeploymentAnnotation is on the ReplicaSet, which the Deployment must not own.
	DeploymentAnnotation = "bakewatch.dev/control-of"
	// TemplateAnnotation is on the ReplicaSet. It is the hash of the target's template, from which its own differs a little.
	TemplateAnnotation = "bakewatch.dev/control-template"
)
