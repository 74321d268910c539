package scaffold_test

import "testing"

func TestInitGoesByWhatHasChanged(t *testing.T) {
	f := newInitFixture(t)
	f.addSeries(`
		yesterday http_requests_total{job="built",instance="a",code="200"}
		yesterday built_build_info{job="built",instance="a",version="0.1.0",commit="a1b2c3d"}
		http_requests_total{job="built",instance="b",code="200"}
		built_build_info{job="built",instance="b",version="0.1.0",commit="c3d4e5f"}
		yesterday http_requests_total{job="fixed",instance="a",code="200",version="0.1.0"}
		http_requests_total{job="fixed",instance="b",code="200",version="0.1.0"}
		yesterday http_requests_total{job="calm",instance="a",code="200",version="2.0"}
		http_requests_total{job="calm",instance="a",code="200",version="2.0"}`)
	expectText(t, formatResults(f.runInit()), "version stayed at 0.1.0 while instances were replaced", "!stayed at 2.0")
	expectText(t, f.readFile("plans/built.toml"), `label = "commit"`)
	expectText(t, f.readFile("plans/fixed.toml"), "while all instances were replaced")
}
