package watcher

import (
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// Build is what a version's name stood for. A tag can be moved, so the name alone doesn't tell. Either field may be unknown.
type Build struct {
	Commit   string `json:"commit,omitempty"`
	Artifact string `json:"artifact,omitempty"`
}

func buildOf(d rules.Deployment) Build { return Build{d.Commit, d.Artifact} }

// build returns what a later request can be compared with: what `ready` was told, or else a digest. An event may name the
// commit of a repository of manifests, or spell the image in another way.
func (w *Watch) build() Build {
	if c := w.Candidate; c != nil && c.WasReadyRequested {
		return buildOf(c.Deployment)
	}
	if b := (Build{Artifact: w.Deployment.Artifact}); b.hasDigest() {
		return b
	}
	return Build{}
}

func (b Build) hasDigest() bool { return strings.Contains(b.Artifact, "@sha256:") }

// mayBe is false only if both name a commit, or both an artifact, and these differ.
func (b Build) mayBe(other Build) bool {
	return (b.Commit == "" || other.Commit == "" || rules.IsSameVersion(b.Commit, other.Commit)) &&
		(b.Artifact == "" || other.Artifact == "" || isSameArtifact(b.Artifact, other.Artifact))
}

// isSameArtifact compares digests if both have one. Otherwise the whole name counts, with its registry.
func isSameArtifact(a, b string) bool {
	nameA, digestA, _ := strings.Cut(a, "@sha256:")
	nameB, digestB, _ := strings.Cut(b, "@sha256:")
	if digestA != "" && digestB != "" {
		return digestA == digestB
	}
	return nameA == nameB
}

// String returns such as "commit 4f2a9c1 and artifact shop:2.4.0".
func (b Build) String() string {
	var parts []string
	if b.Commit != "" {
		parts = append(parts, "commit "+b.Commit)
	}
	if b.Artifact != "" {
		parts = append(parts, "artifact "+b.Artifact)
	}
	return rules.JoinAnd(parts)
}
