package events

import (
	"regexp"
	"unicode/utf8"

	"github.com/bakewatch/bakewatch/rules"
)

// textConstraint restricts a string. configs/deployment.schema.json has the same expressions
// and lengths: FuzzSchema compares them.
type textConstraint struct {
	accepts   func(string) bool
	maxLength int // characters
	hint      string
}

func (p textConstraint) matches(value string) bool {
	return utf8.RuneCountInString(value) <= p.maxLength && p.accepts(value)
}

const (
	nameConstraintHint = "use at most 128 letters, digits and ._/@:+- and begin with a letter or digit"
	timestampHint      = "write RFC 3339 with a time zone, such as 2026-11-23T10:00:00Z"
)

var (
	nameConstraint    = textConstraint{rules.IsValidName, 128, nameConstraintHint + ", without two dots in a row"}
	versionConstraint = textConstraint{rules.IsValidVersion, 512, "use at most 512 letters, digits and ._/@:+- and begin with a letter or digit, without two dots in a row"}
	// An event's id may be a range of commits: "4fd1..b0a2".
	eventIDConstraint = textConstraint{regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/@:+-]{0,127}$`).MatchString, 128, nameConstraintHint}
	// A stage may be a percentage: "25%".
	stageNameConstraint = textConstraint{regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/@:+%-]{0,127}$`).MatchString, 128, "use at most 128 letters, digits and ._/@:+%- and begin with a letter or digit"}

	printableRegexp      = regexp.MustCompile(`^[^\x00-\x1f\x7f-\x{9f}]*$`)
	shortLineConstraint  = textConstraint{printableRegexp.MatchString, 128, "use one line of at most 128 characters"}
	mediumLineConstraint = textConstraint{printableRegexp.MatchString, 256, "use one line of at most 256 characters"}
	longLineConstraint   = textConstraint{printableRegexp.MatchString, 512, "use one line of at most 512 characters"}
	multilineConstraint  = textConstraint{regexp.MustCompile(`^[^\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x{9f}]*$`).MatchString, 8192, "use at most 8,192 characters and no control characters"}
	// People click these links, so other schemes, such as javascript:, are refused.
	webLinkConstraint = textConstraint{regexp.MustCompile(`^https?://[^\x00-\x20\x7f-\x{9f}"<>\\^` + "`" + `{|}]+$`).MatchString, 2048, "write a URL that begins with http:// or https:// and has no spaces"}

	timestampRegexp = regexp.MustCompile(`^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:[0-5]\d(\.\d{1,9})?(Z|[+-]\d{2}:\d{2})$`)
)
