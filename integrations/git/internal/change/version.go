package change

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/edit"
)

// version is a name such as 2.3.9, shop:v2.3.9@sha256:…, main@sha1:… or 2.3.9+config.5d41402a.
type version struct{ tag, digest, configuration string }

var (
	commitID  = regexp.MustCompile(`^[0-9a-f]{7,64}$`)
	tagPrefix = regexp.MustCompile(`^(?:[vV](\d)|sha-|git-)`)
	beforeTag = regexp.MustCompile(`^(refs/tags/|\S*/\S*:|[a-z][\w.@-]*:)`)
	imageTag  = regexp.MustCompile(`^\w[\w.-]{0,127}$`)
)

func parseVersion(name string) (v version) {
	name, v.configuration, _ = strings.Cut(name, "+config.")
	name, v.digest, _ = strings.Cut(name, "sha256:")
	if v.tag = beforeTag.ReplaceAllString(strings.TrimSuffix(name, "@"), ""); v.digest != "" && strings.Contains(v.tag, "/") {
		v.tag = ""
	}
	return v
}

// bare returns the tag without what tools add to it.
func (v version) bare() string {
	return strings.ReplaceAll(tagPrefix.ReplaceAllString(v.tag, "$1"), "+", "_")
}

func abbreviates(short, full string) bool {
	return commitID.MatchString(short) && len(full) >= 40 && strings.HasPrefix(full, short)
}

func (s *state) digest() string { return strings.TrimPrefix(s.own[0].Digest.Text, "sha256:") }

func (s *state) names(v version) bool {
	if s.problem != nil {
		return false
	}
	if v.digest != "" && s.digest() != "" {
		return abbreviates(v.digest, s.digest())
	}
	a, b := parseVersion(s.version.Text).bare(), v.bare()
	return a != "" && a == b || abbreviates(a, b) || abbreviates(b, a)
}

// spellTarget returns To as Git must name it. The past state that names it may be nil.
func (p *planner) spellTarget(past *state) (version, error) {
	to, image, written := p.to, p.head.own[0], p.head.version.Text
	switch prefix, hasPrefix := strings.CutSuffix(written, p.from.bare()); {
	case past != nil:
		to.tag, to.digest = past.version.Text, cmp.Or(past.digest(), to.digest)
	case written == p.from.tag || image.Tag.Text == "":
	case hasPrefix && p.from.tag != "" && to.tag != "":
		to.tag = prefix + to.bare()
	default:
		return to, fmt.Errorf("%s spells %q as %q, and the last 100 commits don't show how to spell %q: set it yourself", p.head.version.Value, p.From, written, p.To)
	}
	switch {
	case image.Digest.Text != "" && (len(to.digest) != 64 || to.digest == p.head.digest() && p.to.digest == ""):
		return to, fmt.Errorf("%s pins a digest, and the last 100 commits have no other for %q: set the tag and the digest yourself", image.Digest.Value, p.To)
	case image.Tag.Text != "" && image.Repository != "" && !imageTag.MatchString(to.tag):
		return to, fmt.Errorf("%s: %.80q can't be the tag of an image", image.Tag.Value, p.To)
	case image.Digest.Text == "" && to.tag == written:
		return to, fmt.Errorf("%s has the tag of both %q and %q: pin the digest yourself", image.Tag.Value, p.From, p.To)
	}
	return to, nil
}

// listImages adds to the workload's images those of other listed files that name From. A shared default that is
// overridden stays as it is.
func (p *planner) listImages(ctx context.Context, readers readers) ([]edit.Image, error) {
	images, own := slices.Clone(p.head.own), p.head.own[0]
	for _, name := range filter(p.head.Paths, p.head.has) {
		alone, err := readState(ctx, p.head.tree, Place{Paths: []string{name}, Key: p.Key, Image: p.Image, Workload: p.Workload})
		if err != nil {
			return nil, err
		}
		images = append(images, filter(alone.own, func(i edit.Image) bool {
			isOurs := i.Key == "" || isSameSlot(i, own) || i.Repository != "" && i.FullName() == own.FullName()
			isInEffect := slices.ContainsFunc(p.head.all, func(o edit.Image) bool { return o.Tag == i.Tag })
			return isOurs && alone.version.Text == p.head.version.Text && (i.Digest.Text == "" || i.Digest.Text == own.Digest.Text) &&
				(isInEffect || readers.explain(alone.version.Value.File.Path) == "")
		})...)
	}
	return images, nil
}

func (p *planner) setVersion(ctx context.Context, past *state, needsPeople string) (Change, error) {
	to, err := p.spellTarget(past)
	if err != nil {
		return Change{}, err
	}
	head := p.head
	readers, err := findReaders(ctx, head)
	if err != nil {
		return Change{}, err
	}
	edits := map[string]map[edit.Span]string{}
	set := func(s edit.Span, text string) {
		if s.Value == nil {
			return
		}
		if edits[s.Value.File.Path] == nil {
			edits[s.Value.File.Path] = map[edit.Span]string{}
		}
		edits[s.Value.File.Path][s] = text
	}
	images, err := p.listImages(ctx, readers)
	if err != nil {
		return Change{}, err
	}
	for _, i := range images {
		set(i.Tag, to.tag)
		set(i.Digest, i.Digest.Text[:strings.Index(i.Digest.Text, ":")+1]+to.digest)
	}
	for _, label := range slices.Concat(head.labels, head.gates) {
		if name := label.Value.File.Path; edits[name] == nil && readers.explain(name) != "" && label != head.version && !slices.Contains(head.gates, label) {
			continue
		}
		if label.Text == head.version.Text {
			set(label, to.tag)
		} else {
			set(label, strings.TrimSuffix(label.Text, tagPrefix.ReplaceAllString(label.Text, "$1"))+to.bare())
		}
	}
	change := Change{Files: map[string][]byte{}, NeedsPeople: needsPeople}
	for _, name := range slices.Sorted(maps.Keys(edits)) {
		if change.Files[name], err = head.files[name].Set(edits[name]); err != nil {
			return Change{}, err
		}
		change.NeedsPeople = cmp.Or(change.NeedsPeople, readers.explain(name))
	}
	for _, other := range head.all {
		if other.Tag == head.version && other.FullName() != images[0].FullName() {
			change.NeedsPeople = fmt.Sprintf("%s also sets the version of %s", head.version.Value, other.FullName())
		}
	}
	return change, nil
}
