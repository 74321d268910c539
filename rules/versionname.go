package rules

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"
)

// VersionName is a version without what tools write around it. Parts that the name doesn't have are empty.
type VersionName struct {
	Image  string // "shop" in registry.example.com/acme/shop:v1.4.0
	Tag    string // "1.4.0" there, or a commit
	Digest string
}

var (
	commitPattern       = regexp.MustCompile(`^(?:.*sha1:|sha-|git-)?([0-9a-fA-F]{7,64})$`)
	numberedTagPattern  = regexp.MustCompile(`^[vV]?(\d.*)$`)
	majorVersionPattern = regexp.MustCompile(`^\d+\.|^\D*`)
)

const minHashLength, fullCommitLength = 7, 40

// ParseVersionName reads a version, an image reference, a package URL, a digest or a Git revision.
func ParseVersionName(name string) VersionName {
	if name != "" && strings.Trim(name, "0123456789abcdef.") == "" { // most are, and each release compares thousands
		return VersionName{Tag: name}
	}
	return parseAnyVersionName(name)
}

func parseAnyVersionName(name string) (v VersionName) {
	if commit := commitPattern.FindStringSubmatch(name); commit != nil {
		return VersionName{Tag: strings.ToLower(commit[1])}
	}
	if purl, err := url.Parse(name); err == nil && purl.Scheme == "pkg" {
		image, version, _ := strings.Cut(purl.Opaque, "@")
		version, _ = url.PathUnescape(version)
		v = ParseVersionName(cmp.Or(purl.Query().Get("tag"), version))
		v.Image = lastPathSegment(image)
		return v
	}
	name, v.Digest, _ = strings.Cut(strings.TrimPrefix(name, "refs/tags/"), "sha256:")
	v.Tag = strings.TrimSuffix(name, "@")
	image, tag, hasTag := strings.Cut(lastPathSegment(v.Tag), ":")
	if (hasTag || v.Digest != "") && (image+":"+tag != v.Tag && hasTag || !numberedTagPattern.MatchString(image)) { // not a time of day
		v.Image, v.Tag = image, tag
	}
	// Tags of images can't have a plus sign, so Helm writes an underscore.
	v.Tag = strings.ReplaceAll(numberedTagPattern.ReplaceAllString(commitPattern.ReplaceAllString(v.Tag, "$1"), "$1"), "_", "+")
	return v
}

func lastPathSegment(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

// IsHash reports whether the name is only a commit or a digest. Digits alone are a build number or a date.
func (v VersionName) IsHash() bool {
	return v.Tag == "" || commitPattern.MatchString(v.Tag) && strings.ContainsAny(v.Tag, "abcdef")
}

// HasSameFormAs reports whether both are digests, both are commits, or both are neither.
func (v VersionName) HasSameFormAs(other VersionName) bool {
	return v.IsHash() == other.IsHash() && (v.Tag == "") == (other.Tag == "")
}

// IsSameVersion reports whether two names differ only in their spelling, such as v1.4.0 and registry/shop:1.4.0, or a
// commit and its abbreviation. Another configuration of the same code is another version.
func IsSameVersion(a, b string) bool {
	codeOfA, configurationOfA := SplitConfiguration(strings.Replace(a, separatorInTags, configurationSeparator, 1))
	codeOfB, configurationOfB := SplitConfiguration(strings.Replace(b, separatorInTags, configurationSeparator, 1))
	return configurationOfA == configurationOfB && isSpellingOf(codeOfA, codeOfB)
}

// separatorInTags is configurationSeparator where a plus sign isn't allowed.
const separatorInTags = "_config."

func isSpellingOf(a, b string) bool {
	if a == b || a == "" || b == "" {
		return a != "" && b != ""
	}
	x, y := ParseVersionName(a), ParseVersionName(b)
	switch {
	case x.Image != "" && y.Image != "" && x.Image != y.Image:
		return false
	case x.Digest != "" && y.Digest != "":
		return x.Digest == y.Digest || isAbbreviatedHash(x.Digest, y.Digest)
	case x.Tag == y.Tag: // a tag such as "latest" says nothing about a digest
		return x.Tag != "" && (x.Digest == y.Digest || strings.ContainsAny(x.Tag, "0123456789"))
	}
	return isAbbreviatedHash(x.Tag, y.Tag) || isAbbreviatedHash(x.Digest, y.Tag) || isAbbreviatedHash(x.Tag, y.Digest)
}

// isAbbreviatedHash needs one hash in full: 20261225 is no abbreviation of 20261225a.
func isAbbreviatedHash(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	return len(a) >= minHashLength && len(b) >= fullCommitLength && strings.HasPrefix(b, a) && commitPattern.MatchString(b)
}

// LookLikeDifferentReleases reports whether the names seem to come from one numbering, like 1.4 and 1.40 or two
// commits. 1.4.0 and 1.4.0-alpine don't, and neither do a chart's 0.6.3 and 1.4.0.
func LookLikeDifferentReleases(a, b string) bool {
	x, y := ParseVersionName(a), ParseVersionName(b)
	if len(x.Tag) > len(y.Tag) {
		x, y = y, x
	}
	if rest, isPrefix := strings.CutPrefix(y.Tag, x.Tag); isPrefix && (x.IsHash() && x.Tag != "" || strings.IndexAny(rest, "+-") == 0) {
		return false
	}
	return x.HasSameFormAs(y) && (x.IsHash() || majorVersionPattern.FindString(x.Tag) == majorVersionPattern.FindString(y.Tag))
}
