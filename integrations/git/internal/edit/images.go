package edit

import (
	"cmp"
	"path"
	"regexp"
	"strings"
)

// Image is where a file names an image or a version. A file that overrides another may have only some of the parts.
type Image struct {
	Object
	Key, Slot   string // of the image as a whole
	Source      *Value
	Replaces    string // the repository that an entry of kustomize's `images` applies to
	Registry    string
	Repository  string
	Tag, Digest Span
	IsPartial   bool // merged key by key, as by Helm: a new tag keeps the digest
}

// FullName returns the registry and the repository.
func (i Image) FullName() string { return path.Join(i.Registry, i.Repository) }

var (
	imagePart   = regexp.MustCompile(`^(.*(?:\bi|_i|I)mage)(?:\.?(registry|repository|repo|name|[tT]ag|version|digest|sha))?$`)
	argoImage   = regexp.MustCompile(`\bkustomize\.images\.\d+$`)
	entryName   = regexp.MustCompile(`\b(images\.\d+|imageTag)\.name$`)
	reference   = regexp.MustCompile(`^((?:\$\{[^}]*\}|[^@$]|\$\w)*?)(?::((?:\$\{[^}]*\}|[^:/@])+))?(?:@(.+))?$`)
	variable    = regexp.MustCompile(`\$(?:(\w+)|\{(\w+)(?::?-([^${}]*)|:?\?[^}]*)?\})`)
	imageInText = regexp.MustCompile(`^[a-z][^@]*:|/.*:|^[a-z][^.]*@sha256:`)
)

// Variables are those of Compose's .env files.
type Variables map[string]*Value

// resolve follows a span such as ${TAG:-1.2} to where its text stands.
func (vars Variables) resolve(s Span) Span {
	m := variable.FindStringSubmatchIndex(s.Text)
	if m == nil || m[1]-m[0] < len(s.Text) || s.Value.Kind != "" {
		return s
	}
	if v := vars[s.Text[max(m[2], m[4]):max(m[3], m[5])]]; v != nil && v.Text != "" {
		return v.Whole()
	}
	return cmp.Or(s.slice(m[6], m[7]), s)
}

func (i *Image) readReference(s Span, vars Variables) {
	s = vars.resolve(s)
	if m := reference.FindStringSubmatchIndex(s.Text); m != nil {
		i.Repository = variable.ReplaceAllStringFunc(s.Text[:m[3]], func(text string) string { return vars.resolve(Span{Value: s.Value, Text: text}).Text })
		i.Digest = cmp.Or(s.slice(m[6], m[7]), i.Digest)
		i.readTag(vars.resolve(s.slice(m[4], m[5])))
	}
}

// readTag reads 1.2, 1.2@sha256:… or sha256:….
func (i *Image) readTag(s Span) {
	if at := strings.Index("@"+s.Text, "@sha256:"); at >= 0 {
		s, i.Digest = s.slice(0, at-1), s.slice(at, len(s.Text))
	}
	i.Tag = cmp.Or(s, i.Tag)
}

// Images returns the images of manifests, patches, kustomizations, Helm values and Compose files, in their order.
func (f *File) Images(vars Variables) (images []Image) {
	for _, v := range f.Values {
		image := Image{Object: v.Object, Source: v, Key: v.Key, Slot: v.Slot}
		if strings.HasSuffix(v.Key, ".value") { // of a JSON patch, or of a Helm parameter in Argo CD
			if v.Sibling("op").Text != "test" && !strings.Contains(v.Key, ".env.") {
				image.Slot = strings.ReplaceAll(strings.TrimPrefix(v.Sibling("path", "name").Text, "/"), "/", ".")
			}
		}
		switch part := imagePart.FindStringSubmatch(image.Slot); {
		case v.Text == "" || strings.HasPrefix(v.Key, "x-") || v.Kind == "ImageRepository":
			continue
		case v.Key == "":
			return f.Lookup("", vars)
		case entryName.MatchString(v.Key) && v.Sibling("newName", "newTag", "digest").Value != nil:
			image.Replaces, image.Digest = v.Text, v.Sibling("digest")
			image.readReference(v.Sibling("newName"), nil)
			image.readTag(v.Sibling("newTag"))
		case argoImage.MatchString(v.Key):
			start := strings.Index(v.Text, "=") + 1
			image.readReference(v.Whole().slice(start, len(v.Text)), nil)
			image.Replaces = cmp.Or(v.Text[:max(0, start-1)], image.Repository)
		case part != nil:
			image.Key, image.Slot, image.IsPartial = strings.TrimSuffix(v.Key, "."+part[2]), part[1], part[2] != ""
			if last := len(images) - 1; last >= 0 && image.IsPartial && images[last].Object == v.Object && images[last].Slot == image.Slot && images[last].Source.Key != v.Key {
				image, images = images[last], images[:last]
			}
			image.readPart(part[2], v, vars)
		default:
			continue
		}
		images = append(images, image)
	}
	return images
}

func (i *Image) readPart(part string, v *Value, vars Variables) {
	switch part {
	case "registry":
		i.Registry = v.Text
	case "tag", "Tag", "version":
		i.readTag(cmp.Or(v.Sibling("tag"), v.Whole()))
	case "digest", "sha":
		i.Digest = v.Whole()
	default:
		i.readTag(v.Sibling("tag"))
		i.Digest = cmp.Or(v.Sibling("digest"), i.Digest)
		i.readReference(v.Whole(), vars)
	}
}

// Lookup returns the version under a key such as a.b[0].c or a.b.0.c, once for each document that has it.
func (f *File) Lookup(key string, vars Variables) (images []Image) {
	key = NormalizeKey(key)
	for _, v := range f.Values {
		if v.Key != key && v.Slot != key {
			continue
		}
		image := Image{Object: v.Object, Source: v, Key: key, Slot: key, Digest: v.Sibling("digest")}
		if s := vars.resolve(v.Whole()); imageInText.MatchString(s.Text) && !strings.HasPrefix(s.Text, "sha256:") {
			image.readReference(s, vars)
		} else {
			image.readTag(s)
		}
		images = append(images, image)
	}
	return images
}

// NormalizeKey writes a.b[0].c as a.b.0.c.
func NormalizeKey(key string) string {
	return strings.TrimPrefix(strings.NewReplacer("[", ".", "]", "", `"`, "", `\.`, ".").Replace(key), ".")
}
