package workload

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// VersionLabel is the pod label that names the version if the image doesn't.
const VersionLabel = "app.kubernetes.io/version"

const (
	defaultContainerAnnotation = "kubectl.kubernetes.io/default-container" // of the pod
	versionFromAnnotation      = "bakewatch.dev/version-from"              // of the workload
)

// Version is what a pod template runs.
type Version struct {
	Name          string `json:"name"`          // the image's tag, else VersionLabel, else the image's digest
	Configuration string `json:"configuration"` // a hash of the template, which `kubectl rollout restart` doesn't change
	Image         string `json:"image,omitempty"`
	// IsUnnamed means that Name is "latest", or the tags of several containers. Image is then empty, unless one floats.
	IsUnnamed bool `json:"unnamed,omitempty"`
}

// NameWithConfiguration returns a name such as 2.3.9+config.5d41402a.
func (v Version) NameWithConfiguration() string {
	return rules.NameConfiguration(v.Name, v.Configuration)
}

// IsCalled reports whether the name is a spelling of the version. A configuration or a digest in it must match too.
func (v Version) IsCalled(name string) bool {
	name, configuration := rules.SplitConfiguration(name)
	if configuration != "" && configuration != v.Configuration {
		return false
	}
	if _, _, digest := splitImage(v.Image); digest != "" && rules.ParseVersionName(name).Digest != "" {
		return rules.IsSameVersion(name, digest)
	}
	return rules.IsSameVersion(name, v.Name)
}

// HasFloatingImage reports whether the image is whatever was pushed last.
func (v Version) HasFloatingImage() bool {
	_, tag, digest := splitImage(v.Image)
	return v.Image != "" && tag == "" && digest == ""
}

// FirstConfigurations holds the configuration with which each recent version of a workload was first seen. Whoever
// announces rollouts must store it. Revisions can't replace it: they are pruned, and a name must never change its meaning.
type FirstConfigurations []Version

const maxFirstConfigurations = 30

// Name returns the name to announce, and the list to store. The first configuration of a version is called 2.3.9, also when
// it comes back. Any other is called like 2.3.9+config.5d41402a.
func (first FirstConfigurations) Name(v Version) (string, FirstConfigurations) {
	switch i := slices.IndexFunc(first, func(seen Version) bool { return seen.Name == v.Name }); {
	case i < 0:
		kept := first[max(0, len(first)+1-maxFirstConfigurations):]
		return v.Name, append(slices.Clone(kept), Version{Name: v.Name, Configuration: v.Configuration})
	case first[i].Configuration == v.Configuration:
		return v.Name, first
	}
	return v.NameWithConfiguration(), first
}

// Version returns the version of the workload's template. The container may be empty.
func (w Workload) Version(container string) (Version, error) {
	return w.VersionOf(w.Template(), container)
}

// VersionOf returns the version of one of the workload's templates.
func (w Workload) VersionOf(t Template, container string) (Version, error) {
	images, err := t.findImages(container, w.GetName())
	if err != nil {
		return Version{}, fmt.Errorf("%s %w", w, err)
	}
	if len(images) > 1 {
		return t.versionOfAll(images), nil
	}
	image := images[0]
	_, tag, digest := splitImage(image)
	label := t.metadata("labels", VersionLabel)
	name := cmp.Or(tag, label, digest, latestTag)
	if w.GetAnnotations()[versionFromAnnotation] == "label" { // not the default: many charts leave the label at an old version
		name = cmp.Or(label, name)
	}
	if !rules.IsValidName(name) {
		return Version{}, fmt.Errorf("%s has no version: give the image %s a tag other than latest, or a digest", w, image)
	}
	return Version{Name: name, Configuration: t.hash(), Image: image, IsUnnamed: name == latestTag}, nil
}

const latestTag = "latest"

// versionOfAll has a name such as 1.2-9, from the tags of all images.
func (t Template) versionOfAll(images []string) Version {
	const maxName = 100 // leaves room for the configuration
	v, tags := Version{Configuration: t.hash(), IsUnnamed: true}, make([]string, len(images))
	for i, image := range images {
		_, tag, digest := splitImage(image)
		if tags[i] = cmp.Or(tag, fmt.Sprintf("%.12s", strings.TrimPrefix(digest, "sha256:")), latestTag); tags[i] == latestTag {
			v.Image = image
		}
	}
	if v.Name = strings.Join(tags, "-"); len(v.Name) > maxName || !rules.IsValidName(v.Name) {
		v.Name = "template-" + v.Configuration
	}
	return v
}

// splitImage returns no tag for "latest".
func splitImage(image string) (name, tag, digest string) {
	image, digest, _ = strings.Cut(image, "@")
	name, tag, _ = strings.Cut(strings.TrimSuffix(path.Base(image), ":latest"), ":")
	return name, tag, digest
}

// findImages returns the service's own image, or all if that is unclear. The first container may be a sidecar.
func (t Template) findImages(container, workloadName string) ([]string, error) {
	var names, images []string
	for _, c := range field[[]any](t["spec"], "containers") {
		names, images = append(names, field[string](c, "name")), append(images, field[string](c, "image"))
	}
	if i := slices.Index(names, cmp.Or(container, t.metadata("annotations", defaultContainerAnnotation), workloadName)); i >= 0 {
		return images[i : i+1], nil
	}
	images = slices.Compact(images)
	own := slices.DeleteFunc(slices.Clone(images), func(image string) bool { name, _, _ := splitImage(image); return name != workloadName })
	switch {
	case len(names) == 0:
		return nil, errors.New("has no pod template of its own")
	case container != "":
		return nil, fmt.Errorf("has no container %q, only %s", container, strings.Join(names, ", "))
	case len(own) == 1:
		return own, nil
	}
	return images, nil
}
