package rules

import "fmt"

// QueryText is PromQL to paste into Prometheus. It can be kilobytes long and is seldom read, so it may be made only then.
// The zero value is no query.
type QueryText struct{ source fmt.Stringer }

// NewQueryText returns a text that is known already.
func NewQueryText(promQL string) QueryText {
	if promQL == "" {
		return QueryText{}
	}
	return QueryText{knownText(promQL)}
}

// NewLazyQueryText asks the source whenever the text is read, from any goroutine.
func NewLazyQueryText(source fmt.Stringer) QueryText { return QueryText{source} }

type knownText string

func (t knownText) String() string { return string(t) }

func (t QueryText) String() string {
	if t.source == nil {
		return ""
	}
	return t.source.String()
}

func (t QueryText) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText accepts any text.
func (t *QueryText) UnmarshalText(text []byte) error {
	*t = NewQueryText(string(text))
	return nil
}
