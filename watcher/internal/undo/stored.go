package undo

import (
	"encoding/json"
	"time"
)

type storedLane struct {
	Past       []storedDeployment `json:"past,omitempty"`
	Target     string             `json:"target,omitempty"`
	IsBreached bool               `json:"breached,omitempty"`
	ReopenedAs uint64             `json:"reopened_as,omitempty"`
}

type storedDeployment struct {
	ID       uint64    `json:"id,omitempty"`
	Version  string    `json:"version"`
	At       time.Time `json:"at,omitzero"`
	IsUndone bool      `json:"undone,omitempty"`
}

// MarshalJSON lets a lane go on later without its earlier entries.
func (l *Lane) MarshalJSON() ([]byte, error) {
	stored := storedLane{Target: l.target, IsBreached: l.isBreached, ReopenedAs: l.reopenedAs}
	for _, d := range l.past {
		stored.Past = append(stored.Past, storedDeployment{d.id, d.version, d.at, d.isUndone})
	}
	return json.Marshal(stored)
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (l *Lane) UnmarshalJSON(text []byte) error {
	var stored storedLane
	err := json.Unmarshal(text, &stored)
	*l = Lane{target: stored.Target, isBreached: stored.IsBreached, reopenedAs: stored.ReopenedAs}
	for _, d := range stored.Past {
		l.past = append(l.past, deployment{d.ID, d.Version, d.At, d.IsUndone})
	}
	return err
}
