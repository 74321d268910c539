// Package gitops keeps Argo CD and Flux from undoing a rollback.
//
// The owner of a workload is the Application, Kustomization or HelmRelease that deploys it (owner.go). A rollback
// holds it: it pauses the owner, and adds a claim to the owner's annotation in the same write (hold.go). A review
// removes the claim once Git names another version, and the last one to go resumes the owner (review.go).
// An Application can lose its annotations, so the daemon keeps a copy (copy.go).
package gitops
