package testreport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// findImageOfRelease returns the one of a scanned image's names that is the release's. It returns "" if the report names
// no image, and an error if it names another one.
func findImageOfRelease(names []string, d rules.Deployment) (string, error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return rules.ParseVersionName(name).Image == "" })
	if len(names) == 0 {
		return "", nil
	}
	wanted := cmp.Or(d.Artifact, d.Version)
	hasDigest := func(name string) bool { return rules.ParseVersionName(name).Digest != "" }
	if hasDigest(wanted) && slices.ContainsFunc(names, hasDigest) { // a tag can move
		names = slices.DeleteFunc(names, func(name string) bool { return !hasDigest(name) })
	}
	for _, name := range names {
		isSameVersion := rules.IsSameVersion(name, wanted) || d.Artifact == "" && rules.IsSameVersion(name, d.Commit)
		if isSameVersion && (rules.ParseVersionName(wanted).Image != "" || isNamedAfterService(name, d.Service)) {
			return name, nil
		}
	}
	if d.Artifact != "" {
		return "", fmt.Errorf("the report is about %s, not %s; scan that artifact", toShortLine(names[0], 200), d.Artifact)
	}
	return "", fmt.Errorf("the report is about %s, not %s %s; scan that version, or name its image with --artifact", toShortLine(names[0], 200), d.Service, d.Version)
}

func isNamedAfterService(image, service string) bool {
	image, service = strings.ToLower(image), strings.ToLower(service)
	return strings.Contains(image, service) || strings.Contains(service, rules.ParseVersionName(image).Image)
}

// checkCommits refuses a report about other commits, if the release's commit is known.
func checkCommits(commits []string, d rules.Deployment) error {
	wanted := d.Commit
	if v := rules.ParseVersionName(d.Version); wanted == "" && v.Tag != "" && v.IsHash() {
		wanted = v.Tag
	}
	if wanted == "" || len(commits) == 0 || slices.ContainsFunc(commits, func(c string) bool { return rules.IsSameVersion(c, wanted) }) {
		return nil
	}
	return fmt.Errorf("the report is about commit %s, not %s; scan that commit", toShortLine(commits[0], 64), wanted)
}
