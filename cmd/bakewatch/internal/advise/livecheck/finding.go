package livecheck

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Level is how serious a finding is.
type Level string

// The levels.
const (
	LevelNote    Level = "note"    // a fact worth knowing
	LevelWarning Level = "warning" // the rule works, but probably not as intended
	LevelError   Level = "error"   // the rule or the rollback can't work
	LevelUnknown Level = "unknown" // an answer is missing, so this is neither a pass nor a mistake
)

// Finding is one result of checking a plan.
type Finding struct {
	Level Level
	// CheckName is the kind of finding, such as "unknown-label". doc.go lists them, and scripts rely on them.
	CheckName string
	RuleName  string // empty: it is about the whole plan
	// Key is the dotted key to blame: of the rule, of the plan or, if it begins with "prometheus.", of the daemon's file.
	Key     string
	Message string
	Hint    string // what to do; may be empty
	// Gist is what the service's one line says in place of this note. Most notes have none.
	Gist string
	// Err is why an answer of Prometheus is missing, or nil.
	Err error
}

func newFinding(level Level, checkName, key, format string, args ...any) Finding {
	return Finding{Level: level, CheckName: checkName, Key: key, Message: fmt.Sprintf(format, args...)}
}

func (f Finding) withHint(format string, args ...any) Finding {
	f.Hint = fmt.Sprintf(format, args...)
	return f
}

func (f Finding) withGist(format string, args ...any) Finding {
	f.Gist = fmt.Sprintf(format, args...)
	return f
}

// IsMistake reports whether the finding is an error or a warning.
func (f Finding) IsMistake() bool { return f.Level == LevelError || f.Level == LevelWarning }

func (f Finding) isAboutDaemonFile() bool { return strings.HasPrefix(f.Key, "prometheus.") }

const maxShownWords, maxShownWordLength = 10, 80

var plainWordPattern = regexp.MustCompile(`^[\w./:+@-]+$`)

// formatWord makes a name or value from Prometheus safe to show.
func formatWord(word string) string {
	if len(word) > maxShownWordLength {
		word = strings.ToValidUTF8(word[:maxShownWordLength], "") + "…"
	}
	if plainWordPattern.MatchString(word) {
		return word
	}
	return strconv.Quote(word)
}

// formatWords returns "200, 404, 502", or the first ones "and 5 more".
func formatWords(words []string) string {
	var shown []string
	for _, word := range words[:min(len(words), maxShownWords)] {
		shown = append(shown, formatWord(word))
	}
	if more := len(words) - len(shown); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), more)
	}
	return strings.Join(shown, ", ")
}
