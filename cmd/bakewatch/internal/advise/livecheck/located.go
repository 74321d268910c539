package livecheck

import (
	"fmt"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// LocatedFinding is a finding with the position of the key to blame.
type LocatedFinding struct {
	configs.Problem
	Level     Level
	CheckName string
	Service   string // empty: it is about no single plan
	Gist      string // see Finding
}

// LocateProblem returns a problem that was found in a file itself.
func LocateProblem(p configs.Problem) LocatedFinding {
	if p.IsWarning {
		return LocatedFinding{Problem: p, Level: LevelWarning, CheckName: "file"}
	}
	return LocatedFinding{Problem: p, Level: LevelError, CheckName: "file"}
}

// Locate reads the file of the plan, or that of the daemon.
func (f Finding) Locate(daemon *configs.DaemonConfig, plan rules.Plan) LocatedFinding {
	l := LocatedFinding{Level: f.Level, CheckName: f.CheckName, Gist: f.Gist}
	if f.isAboutDaemonFile() {
		l.Problem = daemon.LocateKey(f.Key)
	} else {
		l.Problem, l.Service = daemon.LocatePlanKey(plan, f.RuleName, f.Key), plan.Service
	}
	if f.RuleName != "" {
		l.SectionName = fmt.Sprintf("rule %q", f.RuleName)
	}
	l.Message, l.Hint, l.IsWarning = f.Message, f.Hint, f.Level == LevelWarning
	return l
}

// String is that of a configs.Problem, with all levels.
func (l LocatedFinding) String() string {
	p := l.Problem
	if prefix := map[Level]string{LevelNote: "note", LevelUnknown: "can't tell"}[l.Level]; prefix != "" && p.SectionName != "" {
		p.SectionName = prefix + ": " + p.SectionName
	} else if prefix != "" {
		p.SectionName = prefix
	}
	return p.String()
}

// textWithoutPosition returns `rule "x": message; hint`.
func (l LocatedFinding) textWithoutPosition() string {
	text := l.Message
	if l.SectionName != "" {
		text = l.SectionName + ": " + text
	}
	if l.Level == LevelUnknown {
		text = "can't tell: " + text
	}
	if l.Hint != "" {
		text += "; " + l.Hint
	}
	return text
}
