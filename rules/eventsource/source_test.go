package eventsource

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestHeadersAreKeptIfNeededButNeverWithCredentials(t *testing.T) {
	c := Catalog{Readings: []*Reading{
		{Name: "ours", Transport: Transport{KeptHeaders: []string{"X-Ours"}}},
		{Name: "other", Transport: Transport{KeptHeaders: []string{"X-Other"}}},
	}}
	secret := []string{"Authorization", "Cookie", "X-Signature", "X-Token"}
	s := &Source{
		Use:         "ours",
		Transport:   Transport{SignatureHeader: "x-signature", TokenHeader: "x-token", KeptHeaders: append([]string{"X-Listed"}, secret...)},
		Expressions: Expressions{When: `"x-a" in headers && headers[?"x-b"] == headers.?c`},
	}
	kept := []string{"Content-Type", "Ce-Id", "X-Ours", "X-Listed", "X-A", "X-B", "C"}
	for _, header := range slices.Concat(kept, secret, []string{"X-Other", "User-Agent"}) {
		if got := c.KeepsHeader(s, header); got != slices.Contains(kept, header) {
			t.Errorf("%s is kept: %t", header, got)
		}
	}
	if !c.KeepsHeader(nil, "X-Other") {
		t.Error("detecting the tool needs the headers of every reading")
	}
}

func TestSubjectsOverlapIfAMessageCanMatchBoth(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"a.b", "a.b"}: true, {"a.*", "*.b"}: true, {"a.>", "a.b.c"}: true,
		{"a.b", "a.c"}: false, {"a.*", "a.b.c"}: false, {"a.>", "a"}: false, {"", ">"}: false,
	} {
		if SubjectsOverlap(pair[0], pair[1]) != want || SubjectsOverlap(pair[1], pair[0]) != want {
			t.Errorf("%q: want %t", pair, want)
		}
	}
}

func TestSourceIsFoundOnlyWhereItListens(t *testing.T) {
	bus, web := &Source{Name: "bus", Subject: "cd.*"}, &Source{Name: "web", Path: "/events"}
	c := Catalog{Sources: []*Source{bus, web}, ClusterSources: []*Source{{Name: "cluster"}}}
	got := []*Source{c.SourceBySubject("cd.shop"), c.SourceByPath("/events"), c.SourceByName("web"), c.SourceBySubject(""), c.SourceByPath(""), c.SourceByName("cluster")}
	if !slices.Equal(got, []*Source{bus, web, web, nil, nil, nil}) || !slices.Equal(c.Subjects(), []string{"cd.*"}) {
		t.Errorf("got %v and the subjects %q", got, c.Subjects())
	}
}

func TestSourceMayDoOnlyWhatItsKeysAllow(t *testing.T) {
	plain := &Source{}
	limited := &Source{Services: []string{"shop*"}, Environments: []string{"staging"}, Rights: []Right{RightRead}}
	for right, byDefault := range map[Right]bool{RightRead: false, RightAnnounce: true, RightEvidence: true} {
		if plain.May(right) != byDefault || limited.May(right) == byDefault || (&Source{Rights: []Right{}}).May(right) {
			t.Errorf("the wrong sources may %s", right)
		}
	}
	for names, want := range map[[2]string]bool{{"shop-api", "staging"}: true, {"shop", "production"}: false, {"cart", "staging"}: false} {
		if d := (rules.Deployment{Service: names[0], Environment: names[1]}); limited.MayAnnounce(d) != want || !plain.MayAnnounce(d) {
			t.Errorf("the wrong sources may announce %s", names)
		}
	}
}

func TestEveryKindOfSecretMustBeProved(t *testing.T) {
	for i, s := range []Source{{}, {SecretFile: "a"}, {SecretEnv: "A"}, {TokenFile: "a"}, {TokenEnv: "A"}, {PasswordFile: "a"}, {PasswordEnv: "A"}} {
		if s.HasSecret() != (i > 0) {
			t.Errorf("source %d has a secret: %t", i, s.HasSecret())
		}
	}
}
