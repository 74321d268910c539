package release

import (
	"fmt"
	"time"
)

// Hold says that a rollback has paused the tool that deploys a service. It is zero if there is none.
type Hold struct {
	Object string    `json:"object"` // such as "Application argocd/shop"
	Since  time.Time `json:"since"`
	// Service and Version were rolled back. The object may deploy others too.
	Service string `json:"service"`
	Version string `json:"version"`
	Command string `json:"command"` // resumes it
}

// String returns full sentences, or "" without a hold.
func (h Hold) String() string {
	if h.Object == "" {
		return ""
	}
	return fmt.Sprintf("Deployments are held since %s: %s deploys nothing until Git no longer names %s %s. To resume it yourself: %s",
		h.Since.UTC().Format("2006-01-02 15:04 MST"), h.Object, h.Service, h.Version, h.Command)
}
