package release

import (
	"strings"
	"time"
)

const helmIDPrefix = "helm:"

// HelmID names one upgrade of a Helm release, as in "helm:shop/store@2026-03-01T09:30:00Z".
func HelmID(name string, upgradedAt time.Time) string {
	return helmIDPrefix + name + "@" + upgradedAt.UTC().Format(time.RFC3339)
}

// IsHelmID reports whether the release is an upgrade by Helm, or of a HelmRelease.
func IsHelmID(id string) bool { return strings.HasPrefix(id, helmIDPrefix) }
