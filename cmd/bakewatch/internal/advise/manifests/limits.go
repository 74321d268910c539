package manifests

import (
	"fmt"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

// MaxBytes is the limit of one file. Large charts render a few megabytes.
const MaxBytes = 32 << 20

// An object is a document or an item of a List. The parser needs about 200 bytes for a value or a comment.
const (
	maxWorkloads      = 20_000    // as many as plan files
	maxObjectValues   = 250_000   // the 1.5 MiB that etcd stores of an object hold fewer, at 8 bytes each
	maxObjectBytes    = 4 << 20   // the API server refuses requests of over 3 MiB
	maxFileValues     = 4_000_000 // MaxBytes at 8 bytes each
	maxExpandedBytes  = 2 * MaxBytes
	maxObjects        = 100_000 // MaxBytes at 335 bytes each
	maxComments       = 250_000 // the parser keeps them until the end of the file
	maxAnchoredValues = 250_000 // and these too
	maxDepth          = 1_000   // large CRDs have under 100 levels
)

// File is within the limits.
type File struct {
	name string
	text []byte
	cuts []cut
}

// Batch has the files of one check. They share the limit of workloads.
type Batch struct {
	Files     []File
	workloads int
}

// Add refuses a file that exceeds a limit, without parsing it.
func (b *Batch) Add(name string, text []byte) (refusal configs.Problems) {
	s := newScanner(userfile.Decode(text))
	s.workloads = b.workloads
	s.scan()
	if s.refusal != nil {
		s.refusal.File = name
		return configs.Problems{*s.refusal}
	}
	b.workloads = s.workloads
	b.Files = append(b.Files, File{name, s.text, s.cuts})
	return nil
}

// size includes what aliases repeat.
type size struct{ values, bytes int }

// tally is what the scanner has counted so far.
type tally struct {
	file        size
	objectStart size
	objectLine  int

	objects, workloads, comments, anchored int
	hasTagDirective                        bool
	refusal                                *configs.Problem
}

func (t *tally) startObject(line int) {
	t.objects++
	t.objectStart, t.objectLine = t.file, line
}

// checkLimits takes the line of the last token.
func (t *tally) checkLimits(line, depth int) {
	refuse := func(message, hint string) {
		t.refusal = &configs.Problem{Line: line, Column: 1, Message: message, Hint: hint}
	}
	const inParts, tooLarge = "check it in parts", "shorten it or leave it out, because Kubernetes stores only about 1.5 MiB of an object"
	switch {
	case t.file.values-t.objectStart.values > maxObjectValues:
		refuse(fmt.Sprintf("the object from line %d has more than 250,000 keys and values, with those that aliases repeat", t.objectLine), tooLarge)
	case t.file.bytes-t.objectStart.bytes > maxObjectBytes:
		refuse(fmt.Sprintf("the object from line %d has more than 4 MiB of text, with what aliases repeat", t.objectLine), tooLarge)
	case t.file.values > maxFileValues:
		refuse("the file has more than 4 million keys and values, with those that aliases repeat", inParts)
	case t.file.bytes > maxExpandedBytes:
		refuse("the file has more than 64 MiB of text, with what aliases repeat", inParts)
	case t.workloads > maxWorkloads:
		refuse("there are more than 20,000 workloads", "check them in parts")
	case t.objects > maxObjects:
		refuse("the file has more than 100,000 documents and items", inParts)
	case t.comments > maxComments:
		refuse("the file has more than 250,000 comments", "remove them, or "+inParts)
	case t.anchored > maxAnchoredValues:
		refuse("the file has more than 250,000 keys and values in anchors", inParts)
	case depth > maxDepth:
		refuse("maps and lists are nested more than 1,000 levels deep", "look for brackets that aren't closed")
	case t.hasTagDirective:
		refuse("%TAG is not supported", "remove it, and write the tags in full") // each use would copy its prefix
	}
}
