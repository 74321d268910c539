package testreport

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// wordLength has 36 bits, so a package is taken for one of a thousand others once in 70 million times.
	wordLength = 6
	// maxWords is for all scans of one command. They take 7 kB.
	maxWords = 1000
)

// place is where a finding is. Each part may be unknown.
type place struct{ name, version, layer string }

func wordFor(text string) string {
	hash := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(hash[:])[:wordLength]
}

// packageWord is "" without a version, because the name alone says nothing about a vulnerability.
func (p place) packageWord() string {
	if p.name == "" || p.version == "" {
		return ""
	}
	return wordFor(p.name + " " + p.version)
}

func (p place) words() string {
	if p.layer == "" {
		return p.packageWord()
	}
	return strings.TrimSpace(p.packageWord() + " " + wordFor(p.layer))
}

// contents are what a scan shows to be in a version.
type contents struct {
	layers []string
	// These are words: of the packages that have findings, and of all, if the report lists them.
	vulnerable, listed []string
}

func (c *contents) addVulnerable(p place) { c.vulnerable = append(c.vulnerable, p.packageWord()) }
func (c *contents) addListed(p place)     { c.listed = append(c.listed, p.packageWord()) }

// words has the most telling first. A whole list of packages replaces the layers, because a later layer may have upgraded a package.
func (c *contents) words() string {
	vulnerable := sortWords(c.vulnerable)
	others := slices.DeleteFunc(sortWords(c.listed), func(word string) bool {
		_, isKnown := slices.BinarySearch(vulnerable, word)
		return isKnown
	})
	var layers []string
	if len(c.listed) == 0 || len(vulnerable)+len(others) > maxWords {
		for _, digest := range c.layers {
			layers = append(layers, wordFor(digest))
		}
	}
	return strings.Join(slices.Concat(layers, vulnerable, others), " ")
}

func sortWords(words []string) []string {
	sorted := slices.Compact(slices.Sorted(slices.Values(words)))
	return slices.DeleteFunc(sorted, func(word string) bool { return word == "" })
}

// limitContents gives each result an equal part of maxWords.
func limitContents(results []rules.TestResult) {
	scans := 0
	for _, r := range results {
		if r.Contents != "" {
			scans++
		}
	}
	for i, r := range results {
		if r.Contents != "" {
			words := strings.Fields(r.Contents)
			results[i].Contents = strings.Join(words[:min(len(words), maxWords/scans)], " ")
		}
	}
}
