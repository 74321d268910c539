package livecheck

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
)

var hostileFinding = LocatedFinding{
	Problem: configs.Problem{File: "my plans/a,b:c.toml", Line: 3, Column: 9, SectionName: `rule "x"`, Message: "100%\n::error::no", Hint: "fix it"},
	Level:   LevelUnknown, CheckName: "prometheus",
}

func TestAnnotationIsOneEscapedLine(t *testing.T) {
	want := `::warning file=my plans/a%2Cb%3Ac.toml,line=3,col=9,title=bakewatch prometheus::can't tell: rule "x": 100%25%0A::error::no; fix it`
	if got := hostileFinding.GitHubAnnotation(); got != want {
		t.Errorf("got %s", got)
	}
}

func TestSARIFHasPositionsAndSaysIfItIsIncomplete(t *testing.T) {
	text, _ := json.Marshal(NewSARIFLog([]LocatedFinding{hostileFinding, LocateProblem(configs.Problem{File: "/etc/b.toml"})}, "1"))
	for _, want := range []string{
		`"version":"2.1.0"`, `"executionSuccessful":false`, `"rules":[{"id":"prometheus"},{"id":"file"}]`,
		`{"level":"warning","locations":[{"physicalLocation":{"artifactLocation":{"uri":"my%20plans/a,b:c.toml"},"region":{"startColumn":9,"startLine":3}}}]`,
		`{"level":"error","locations":[{"physicalLocation":{"artifactLocation":{"uri":"file:///etc/b.toml"}}}]`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s is missing in %s", want, text)
		}
	}
}
