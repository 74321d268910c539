package git

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

func TestRollbackLeavesTheVersionOfAnotherServiceToPeople(t *testing.T) {
	t.Parallel()
	type with = map[string]any
	const file = "pay/values.yaml"
	files := map[string]string{
		file:                 "image:\n  repository: example.com/app\n  tag: 2.4.0\n",
		"search/values.yaml": "image:\n  repository: example.com/app\n  tag: 2.4.0\n",
		"all.yaml":           "pay:\n  image: example.com/pay:2.4.0\nsearch:\n  image: example.com/search:2.4.0\n",
	}
	for name, c := range map[string]struct {
		search, pay       with
		cluster           proposal.SourceFinder // of pay
		shared            [][]string
		pushes, dryRunErr bool
	}{
		"the same file":             {search: with{"path": file}, pay: with{"path": file}, dryRunErr: true},
		"its folder":                {search: with{"path": "./pay/"}, pay: with{"path": file, "key": "image.tag"}, dryRunErr: true},
		"the default branch, named": {search: with{"path": file, "branch": "main"}, pay: with{"path": "$service"}, dryRunErr: true},
		"its image in one file":     {search: with{"path": "all.yaml", "image": "pay"}, pay: with{"path": "all.yaml"}, dryRunErr: true},
		"what its cluster deploys":  {search: with{"path": file}, pay: with{}, cluster: source{Paths: []string{"pay"}}, dryRunErr: true},
		"beside its own file":       {search: with{"path": file, "more_paths": []string{"search/values.yaml"}}, pay: with{"path": file}},
		"shared with a third":       {search: with{"path": file}, pay: with{"path": file}, shared: [][]string{{"search", "cart"}, {"cart", "pay"}}, dryRunErr: true},

		"its own image in one file": {search: with{"path": "all.yaml"}, pay: with{"path": "all.yaml"}, pushes: true},
		"the other plan is wrong":   {search: with{"path": "search"}, pay: with{"path": "search"}, pushes: true},
		"another branch":            {search: with{"path": file}, pay: with{"path": file, "branch": "pay"}, pushes: true},
		"they share it":             {search: with{"path": file}, pay: with{"path": file}, shared: [][]string{{"pay", "search"}}, pushes: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := gittest.New(t, files)
			f := &factory{options: newTestOptions(t, g.URL, g.Token)}
			f.SharedVersions = c.shared
			c.search["write"], c.search["only_version"] = "push", true
			search, pay := newServiceExecutor(t, f, "search", c.search), newServiceExecutor(t, f, "pay", c.pay)
			f.UseNeighbors(func(string) []proposal.Neighbor {
				return []proposal.Neighbor{newNeighbor(search, nil), newNeighbor(pay, c.cluster)}
			})
			if err := search.CheckRollback(t.Context()); (err != nil) != c.dryRunErr {
				t.Errorf("the dry run says %v", err)
			}
			r := &rollback{search, proposal.Request{Key: testKey}, t}
			if c.pushes {
				r.step(proposal.Agreed, "has pushed")
				return
			}
			r.fail(actions.ErrorClassPermanent, "has the version of pay")
			for name, text := range files {
				if g.Read("main", name) != text {
					t.Errorf("%s has changed", name)
				}
			}
		})
	}
}

func newNeighbor(x *executor, cluster proposal.SourceFinder) proposal.Neighbor {
	w := release.Workload{Service: x.subject.Service, Environment: x.subject.Environment, From: x.subject.FromVersion}
	return proposal.Neighbor{Workload: w, Proposer: x, Sources: cluster}
}

func newServiceExecutor(t *testing.T, f *factory, service string, values map[string]any) *executor {
	t.Helper()
	with, err := decodeRollbackOptions(values, service, "production")
	if err != nil {
		t.Fatal(err)
	}
	return &executor{f, with, actions.RollbackSubject{Service: service, Environment: "production", FromVersion: "2.4.0", TargetVersion: "2.3.9"}}
}
