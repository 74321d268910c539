package change

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/edit"
)

// state is what one commit says of the workload. With a problem, it has no version.
type state struct {
	loader
	all, own []edit.Image
	version  edit.Span
	labels   []edit.Span       // that repeat the version
	gates    []edit.Span       // that ask about it
	settings map[string]string // all else, by object and key
}

func readState(ctx context.Context, t tree, place Place) (*state, error) {
	s := &state{loader: loader{tree: t, Place: place, files: map[string]*edit.File{}, usedBy: map[string][]string{}}}
	s.prefetch(ctx, place.Paths...)
	for _, name := range place.Paths {
		s.all = s.load(ctx, name, s.all)
	}
	switch {
	case s.problem != nil:
	case place.isChart:
		s.problem = s.chooseChart(ctx)
	default:
		s.problem = s.chooseImages()
	}
	if s.problem != nil {
		s.own, s.problem = nil, fmt.Errorf("%w: set `path`, `key` or `image` in the plan", s.problem)
		return s, s.err
	}
	s.readSettings()
	return s, s.err
}

// refuse says why a state that names neither version is left alone.
func (s *state) refuse() error {
	if s.problem != nil {
		return s.problem
	}
	return &OtherVersionError{s.version.Text, s.version.Value.File.Path}
}

func versionOf(i edit.Image) edit.Span { return cmp.Or(i.Tag, i.Digest) }
func isInit(i edit.Image) bool         { return strings.Contains(i.Slot, "initContainers.") }
func isContainer(i edit.Image) bool    { return isInit(i) || strings.Contains(i.Slot, "containers.") }
func isInPodOf(a, b edit.Image) bool   { return a.Object == b.Object && isContainer(b) }

// prefer returns the images that pass the first test that any passes, or else all.
func prefer(images []edit.Image, tests ...func(edit.Image) bool) []edit.Image {
	for _, test := range tests {
		if passed := filter(images, test); len(passed) > 0 {
			return passed
		}
	}
	return images
}

func (s *state) chooseImages() error {
	images := s.all
	if s.Image != "" && s.Key == "" {
		images = filter(images, func(i edit.Image) bool { // a registry may be left out on either side
			return i.Repository == "" || strings.HasSuffix("/"+s.Image, "/"+i.FullName()) || strings.HasSuffix(i.FullName(), "/"+s.Image)
		})
	}
	if s.Workload != "" {
		images = prefer(images, func(i edit.Image) bool { return i.Name == s.Workload },
			func(i edit.Image) bool { return hasWords(s.Workload, i.Name) }) // as with namePrefix
	}
	main := prefer(images, func(i edit.Image) bool { return s.Image != "" && i.FullName() == s.Image }, func(i edit.Image) bool { return s.Image != "" && i.Repository != "" })
	main = prefer(main, func(i edit.Image) bool { return !isInit(i) })
	main = prefer(main, func(i edit.Image) bool { return strings.Contains("."+i.Slot, "."+s.Workload+".") },
		func(i edit.Image) bool { return path.Base(i.Repository) == s.Workload },
		func(i edit.Image) bool {
			return valuesPrefix.ReplaceAllString(i.Slot, "") == "image" && !slices.ContainsFunc(main, func(o edit.Image) bool { return o.Object != i.Object })
		})
	main = prefer(main, func(i edit.Image) bool { return versionOf(i).Text != "" })
	if len(main) == 0 || versionOf(main[0]).Text == "" || strings.ContainsAny(versionOf(main[0]).Text, "${ \n") {
		return fmt.Errorf("%w for %q in %s", ErrNotFound, cmp.Or(s.Key, s.Image, s.Workload, "image"), strings.Join(s.Paths, ", "))
	}
	first := main[0]
	s.version = versionOf(first)
	isSame := func(i edit.Image) bool {
		return i.FullName() == first.FullName() && versionOf(i).Text == s.version.Text
	}
	if i := slices.IndexFunc(s.all, func(i edit.Image) bool { return i.Selector != "" && isSameSlot(first, i) }); i >= 0 {
		return fmt.Errorf("the patch at %s has a selector, and may override %s", s.all[i].Source, s.version.Value)
	}
	for _, other := range main[1:] {
		a, b := s.version.Value, versionOf(other).Value
		areListed := a.File != b.File && slices.Contains(s.Paths, a.File.Path) && slices.Contains(s.Paths, b.File.Path)
		areOneService := a.File == b.File && first.Repository != "" && first.Namespace == other.Namespace && (s.Workload == "" || first.Name == other.Name)
		if !isSame(other) || a != b && !areListed && !areOneService {
			return fmt.Errorf("the version may be at %s or at %s", a, b)
		}
	}
	s.own = slices.Concat(main, filter(images, func(i edit.Image) bool { return isSame(i) && isInPodOf(first, i) }))
	return nil
}
