package change

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/edit"
)

var (
	labelKey    = regexp.MustCompile(`(?i)(labels|annotations)\.(.*[./])?version$|^appVersion$|\benv(ironment)?\.(\w*_)?version(\.value)?$`)
	selectorKey = regexp.MustCompile(`(?:\bselector\.(?:matchLabels\.)?|^commonLabels\.)(.*)$`)
	imageKey    = regexp.MustCompile(`(\bi|I)mage(Tag|\.(tag|digest|repository|registry))?$|\bimages\.\d|change-cause$|^version$|helm\.sh/chart$`)
	versionKey  = regexp.MustCompile(`(?i)(version|tag|image|digest)s?(\.|$)`)
	versionText = regexp.MustCompile(`^v?\d+\.\d+\.\d+([-+].*)?$`)
)

// readSettings sorts the workload's values into its version, labels and settings.
func (s *state) readSettings() {
	var values []*edit.Value
	for _, name := range slices.Sorted(maps.Keys(s.files)) {
		values = append(values, cmp.Or(s.files[name], &edit.File{}).Values...)
	}
	isOwn := s.findOwnValues(values)
	s.settings = map[string]string{}
	for name, f := range s.files {
		if f == nil && isOwn(&edit.Value{File: &edit.File{Path: name}}) {
			s.settings[name] = s.ids[name]
		}
	}
	for _, i := range s.all {
		if id := i.Kind + " " + i.Name + " " + i.Slot; slices.Contains(s.own, i) {
			s.settings[id] = i.FullName()
		} else if isInPodOf(s.own[0], i) { // a sidecar
			s.settings[id] = i.FullName() + ":" + versionOf(i).Text
		}
	}
	values = filter(values, isOwn)
	var selected []string // a selector can't be changed, so the labels that it matches stay too
	for _, v := range values {
		if m := selectorKey.FindStringSubmatch(v.Slot); m != nil {
			selected = append(selected, "."+m[1])
		} else if s.own[0].Tag.Text == "" && strings.HasSuffix(v.Slot, "template.metadata.labels.app.kubernetes.io/version") {
			s.version = v.Whole()
		}
	}
	inGates := map[*edit.Value]edit.Span{}
	for _, g := range s.listGates() {
		if s.isVersion(g.Version.Text) {
			s.gates, inGates[g.Version.Value] = append(s.gates, g.Version), g.Version
		}
	}
	for _, v := range values {
		switch {
		case inGates[v].Value != nil:
			s.settings[v.Kind+" "+v.Name+" "+v.Slot] += inGates[v].Around() + "\n"
		case labelKey.MatchString(v.Slot) && parseVersion(v.Text).bare() == parseVersion(s.version.Text).bare() && v != s.own[0].Tag.Value &&
			!slices.ContainsFunc(selected, func(label string) bool { return strings.HasSuffix(v.Slot, label) }):
			s.labels = append(s.labels, v.Whole())
		case v.Slot == s.version.Value.Slot || fileKey.MatchString(v.Key):
		case imageKey.MatchString(v.Key) || labelKey.MatchString(v.Slot) && !strings.Contains(v.Slot, "env") && !selectorKey.MatchString(v.Slot):
		case s.Key != "" && (versionKey.MatchString(v.Key) || versionText.MatchString(v.Text)): // of another service
		case slices.ContainsFunc(s.all, func(i edit.Image) bool { return i.Tag.Value == v || i.Digest.Value == v }):
		default:
			s.settings[v.Kind+" "+v.Name+" "+v.Slot] += v.Text + "\n"
		}
	}
}

// findOwnValues returns a test for values of the workload, of what it names (such as a ConfigMap), and of no object.
func (s *state) findOwnValues(values []*edit.Value) func(*edit.Value) bool {
	isWorkload := func(name string) bool {
		return slices.ContainsFunc(s.own, func(i edit.Image) bool { return i.Name == name })
	}
	names := map[string]bool{}
	for _, v := range values {
		if isWorkload(v.Name) || v.Name != "" && matchesName(v.Name, s.own[0].Name) {
			names[v.Name], names[v.Text] = true, true
		}
	}
	var others []string // sections of Helm values that have another image
	for _, i := range s.all {
		names[i.Name] = isWorkload(i.Name)
		if section, ok := strings.CutSuffix(i.Slot, ".image"); ok && !isContainer(i) &&
			!slices.ContainsFunc(s.own, func(o edit.Image) bool { return strings.HasPrefix(o.Slot, section+".") }) {
			others = append(others, section+".")
		}
	}
	return func(v *edit.Value) bool {
		if users := s.usedBy[v.File.Path]; users != nil {
			return slices.ContainsFunc(users, func(name string) bool { return names[name] })
		}
		return (v.Name == "" || names[v.Name]) && !strings.HasPrefix(v.Key, "x-") &&
			!slices.ContainsFunc(others, func(section string) bool { return strings.HasPrefix(v.Slot, section) })
	}
}
