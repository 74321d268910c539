package dashboard

import (
	"fmt"

	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	maxSeenVersions = 5
	// maxSeenVersionLength fits on a phone. A label can be any text.
	maxSeenVersionLength = 40
)

// seenVersions are what Prometheus says of a service that has no release.
type seenVersions struct {
	shortList[week.SeenVersion]
	Environment string
}

// findSeenVersions leaves out the lanes of which Prometheus knows no version. It may wait, so the history must not be locked.
func (d *Dashboard) findSeenVersions(ids ...rules.LaneID) map[rules.LaneID]*seenVersions {
	if d.FindSeenVersions == nil || len(ids) == 0 {
		return nil
	}
	found := map[rules.LaneID]*seenVersions{}
	for id, seen := range d.FindSeenVersions(ids) {
		if len(seen.Versions) > 0 {
			found[id] = newSeenVersions(seen)
		}
	}
	return found
}

func newSeenVersions(seen week.SeenVersions) *seenVersions {
	var versions []week.SeenVersion
	for _, v := range seen.Versions {
		v.Label = shortenVersion(v.Label)
		if letters := []rune(v.Label); len(letters) > maxSeenVersionLength {
			v.Label = string(letters[:maxSeenVersionLength-1]) + "…"
		}
		versions = append(versions, v)
	}
	return &seenVersions{newShortList(versions, maxSeenVersions), seen.Environment}
}

// addSeenVersions writes them into the column "Now". The columns of the environments have only what was deployed.
func (d *Dashboard) addSeenVersions(rows []*serviceRow, environment string) {
	var ids []rules.LaneID
	rowsByID := map[rules.LaneID]*serviceRow{}
	for _, row := range rows {
		if row.Now == statusNotDeployed {
			id := rules.LaneID{Service: row.Service, Environment: environment}
			ids = append(ids, id)
			rowsByID[id] = row
		}
	}
	for id, seen := range d.findSeenVersions(ids...) {
		versions := seen.Shown[0].Label
		if seen.Total > 1 {
			versions += fmt.Sprintf(" and %d more", seen.Total-1)
		}
		status := &rowsByID[id].Now
		status.Word = "Prometheus sees " + versions + " in " + seen.Environment
		status.Detail = ", no release yet"
	}
}
