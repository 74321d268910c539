package change

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/edit"
)

// chartVersionKey matches a value's kind and slot, where a chart or its user names the chart's version.
var chartVersionKey = regexp.MustCompile(`^(Chart (appVersion|dependencies\.[^.]+\.version)|HelmRelease spec\.chart\.spec\.version|HelmChart spec\.version|` +
	`OCIRepository spec\.ref\.(tag|semver)|Application spec\.sources?(\.[^.]+)?\.targetRevision|\w* helmCharts\.[^.]+\.version)$`)

func isChartVersion(v *edit.Value) bool {
	kind := v.Kind
	if path.Base(v.File.Path) == "Chart.yaml" {
		kind = "Chart"
	}
	isBranch := kind == "Application" && v.Sibling("chart").Text == ""
	return v.Text != "" && !isBranch && chartVersionKey.MatchString(kind+" "+v.Slot)
}

// listChartVersions returns them as images, because patches override them in the same way.
func listChartVersions(f *edit.File) (charts []edit.Image) {
	for _, v := range filter(f.Values, isChartVersion) {
		charts = append(charts, edit.Image{Object: v.Object, Source: v, Key: v.Key, Slot: v.Slot, Tag: v.Whole()})
	}
	return charts
}

// readVersion takes a chart's version for that of a workload whose tag Git doesn't name.
func readVersion(ctx context.Context, t tree, place Place) (*state, error) {
	s, err := readState(ctx, t, place)
	if err != nil || place.Key != "" || !errors.Is(s.problem, ErrNotFound) {
		return s, err
	}
	place.isChart = true
	chart, err := readState(ctx, t, place)
	if chart.problem != nil {
		return s, err
	}
	return chart, err
}

// preferChart returns the chart's state if the image that was found is another workload's, or else the head.
func (p *planner) preferChart(ctx context.Context) (*state, error) {
	head := p.head
	if head.problem != nil || head.isChart || p.Key != "" || head.names(p.from) || head.names(p.to) {
		return head, nil
	}
	image, place := head.own[0], head.Place
	place.isChart = true
	chart, err := readState(ctx, head.tree, place)
	if err != nil || chart.problem != nil {
		return head, err
	}
	isNamed := func(name string) bool { return name != "" && hasWords(p.Workload, name) }
	section, _, _ := strings.Cut(valuesPrefix.ReplaceAllString(image.Slot, ""), ".")
	mayBeOwn := isNamed(image.Name)
	if image.Object == chart.own[0].Object { // among the chart's values
		mayBeOwn = section == "image" || section == "global" || isNamed(section) || !chart.names(p.from) && !chart.names(p.to)
	}
	isOwnImage := image.Repository != "" && (p.Image != "" || isNamed(path.Base(image.Repository)))
	isOwnChart := isNamed(chart.own[0].Name) || chart.names(p.from) || chart.names(p.to)
	if mayBeOwn || isOwnImage || !isOwnChart {
		return head, nil
	}
	return chart, nil
}

// chooseChart is like chooseImages, for the version of a chart.
func (s *state) chooseChart(ctx context.Context) error {
	charts := s.all
	if len(charts) == 0 && s.has(s.Paths[0]) { // the plan names a chart's values
		charts = listChartVersions(s.read(ctx, s.find(path.Dir(s.Paths[0]), "Chart.yaml")))
	}
	charts = prefer(charts, func(i edit.Image) bool { return i.Name == s.Workload },
		func(i edit.Image) bool { return i.Name != "" && hasWords(s.Workload, i.Name) })
	charts = prefer(charts, func(i edit.Image) bool { // a chart without templates only wraps its dependency
		return (i.Key == "appVersion") == (len(s.listTemplates(path.Dir(i.Source.File.Path))) > 0)
	})
	if len(charts) != 1 || s.problem != nil {
		return ErrNotFound
	}
	s.own, s.version = charts, charts[0].Tag
	return nil
}

// hasWords reports whether a name has a part, as prod-shop-web has shop.
func hasWords(name, part string) bool { return strings.Contains("-"+name+"-", "-"+part+"-") }

// revertChart reverts the commit that brought the chart's version. Setting it would be a guess: only appVersion says
// which image a chart has.
func (p *planner) revertChart(ctx context.Context) (Change, error) {
	isAppVersion := p.head.own[0].Key == "appVersion"
	switch {
	case p.head.names(p.to) && (isAppVersion || p.Revision == "" && p.from.tag != p.to.tag):
		return Change{}, nil
	case isAppVersion && !p.head.names(p.from):
		return Change{}, p.head.refuse()
	}
	start, deployed := 0, p.head
	if p.Revision != "" && !p.head.names(p.from) {
		start, deployed = p.findCommit(ctx, p.Revision)
	}
	if deployed == nil {
		return Change{}, fmt.Errorf("the deployed commit %.50q is not among the last 100: set the chart's version at %s yourself", p.Revision, p.head.version.Value)
	}
	if p.from.tag == p.to.tag { // the values may be what changed
		_, before := p.search(ctx, start+1, func(s *state) bool { return !runsSame(s, deployed) })
		if before != nil && before.version.Text == deployed.version.Text {
			return Change{}, fmt.Errorf("only the configuration changed, and not the chart's version at %s: undo the change yourself", p.head.version.Value)
		}
	}
	parent, before := p.search(ctx, start+1, func(s *state) bool { return s.version.Text != deployed.version.Text })
	switch {
	case before == nil || before.problem != nil:
		return Change{}, fmt.Errorf("%w: Git names no tag, and none of the last 100 commits changed the chart's version at %s", ErrNotFound, p.head.version.Value)
	case before.version.Text == p.head.version.Text:
		return Change{}, nil
	case deployed.version.Text != p.head.version.Text:
		return Change{}, p.head.refuse()
	case !deployed.names(p.from) && p.isRevert(ctx, parent-1):
		return Change{}, nil
	case before.names(p.from) && !deployed.names(p.from): // a newer chart has followed
		return Change{}, p.head.refuse()
	case isAppVersion && !before.names(p.to):
		return p.setVersion(ctx, nil, fmt.Sprintf("the chart changed more than once since %s, and only its appVersion is rolled back", p.To))
	}
	why := fmt.Sprintf("took the chart from %.80q to %.80q", before.version.Text, deployed.version.Text)
	if !before.names(p.to) {
		why += ", and Git doesn't show that the older chart has " + p.To
	}
	return p.revert(ctx, []int{parent - 1}, why, func(s *state) bool { return s.version.Text == before.version.Text })
}
