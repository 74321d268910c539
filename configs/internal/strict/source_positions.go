package strict

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2/unstable"

	"github.com/bakewatch/bakewatch/internal/panics"
)

type byteRange struct {
	start, end int
	file       *TOMLFile // differs from the file of a Table that extends another
}

// sourcePositionTree is the position of a key and of everything nested in its value. The tree
// mirrors the decoded values. A nil node means that the position is unknown.
type sourcePositionTree struct {
	keySpan, valueSpan byteRange
	childrenByKey      map[string]*sourcePositionTree
	listItemPositions  []*sourcePositionTree
	// formerKey is how the file spells a key that has been given its currentKey.
	formerKey, currentKey string
}

func (n *sourcePositionTree) childPosition(key string) *sourcePositionTree {
	if n == nil {
		return nil
	}
	return n.childrenByKey[key]
}

func (n *sourcePositionTree) listItemPosition(i int) *sourcePositionTree {
	if n == nil || i >= len(n.listItemPositions) {
		return nil
	}
	return n.listItemPositions[i]
}

func (n *sourcePositionTree) setFile(f *TOMLFile) {
	n.keySpan.file, n.valueSpan.file = f, f
	for _, child := range n.childrenByKey {
		child.setFile(f)
	}
	for _, item := range n.listItemPositions {
		item.setFile(f)
	}
}

// maxListEntries bounds the checks that compare each entry with all others.
const maxListEntries = 10_000

func (n *sourcePositionTree) findLongList() *sourcePositionTree {
	if len(n.listItemPositions) > maxListEntries {
		return n
	}
	for _, below := range slices.AppendSeq(slices.Clip(n.listItemPositions), maps.Values(n.childrenByKey)) {
		if list := below.findLongList(); list != nil {
			return list
		}
	}
	return nil
}

// getOrAddChild returns the key's node. In an array of tables, keys belong to the last table.
func (n *sourcePositionTree) getOrAddChild(key string, at byteRange) *sourcePositionTree {
	if len(n.listItemPositions) > 0 {
		n = n.listItemPositions[len(n.listItemPositions)-1]
	}
	if n.childrenByKey == nil {
		n.childrenByKey = map[string]*sourcePositionTree{}
	}
	if n.childrenByKey[key] == nil {
		n.childrenByKey[key] = &sourcePositionTree{keySpan: at, valueSpan: at}
	}
	return n.childrenByKey[key]
}

// maxNestingDepth limits how deep keys and values may nest, because a decoder's time and stack
// may grow with the square of it.
const maxNestingDepth = 64

var errNestedTooDeeply = errors.New("nested too deeply")

// indexSourcePositions finds the position of every key and value. On errors, it returns those found so far.
func indexSourcePositions(data []byte) (root *sourcePositionTree, err error) {
	root = &sourcePositionTree{}
	defer panics.Into(&err) // the parser's API is unstable, and a file can be checked without positions
	table := root
	parser := &unstable.Parser{}
	parser.Reset(data)
	for parser.NextExpression() {
		expression := parser.Expression()
		if nestingDepth(expression) > maxNestingDepth {
			return root, errNestedTooDeeply
		}
		switch expression.Kind {
		case unstable.Table:
			table = root.recordTableHeader(expression, false)
		case unstable.ArrayTable:
			table = root.recordTableHeader(expression, true)
		case unstable.KeyValue:
			table.recordKeyValue(data, expression)
		default: // comments
		}
	}
	if err := parser.Error(); err != nil {
		if strings.Contains(err.Error(), "nested more than") {
			err = errNestedTooDeeply
		}
		return root, fmt.Errorf("positions: %w", err)
	}
	return root, nil
}

// nestingDepth returns how deep an expression nests, including its keys. It stops at maxNestingDepth.
func nestingDepth(n *unstable.Node) int {
	keys, deep := 0, 0
	for below := n.Children(); below.Next() && keys+deep <= maxNestingDepth; {
		if below.Node().Kind == unstable.Key {
			keys++
			continue
		}
		deep = max(deep, 1+nestingDepth(below.Node()))
	}
	return keys + deep
}

// recordTableHeader records [a.b] or, if list is true, [[a.b]], and returns the node of the new table.
func (n *sourcePositionTree) recordTableHeader(header *unstable.Node, list bool) *sourcePositionTree {
	at := byteRange{}
	for keys := header.Key(); keys.Next(); {
		at = byteRangeOf(keys.Node())
		n = n.getOrAddChild(string(keys.Node().Data), at)
	}
	if list {
		n.listItemPositions = append(n.listItemPositions, &sourcePositionTree{keySpan: at, valueSpan: at})
		return n.listItemPositions[len(n.listItemPositions)-1]
	}
	n.keySpan, n.valueSpan = at, at
	if len(n.listItemPositions) > 0 {
		return n.listItemPositions[len(n.listItemPositions)-1]
	}
	return n
}

func (n *sourcePositionTree) recordKeyValue(data []byte, pair *unstable.Node) {
	at := byteRange{}
	for keys := pair.Key(); keys.Next(); {
		at = byteRangeOf(keys.Node())
		n = n.getOrAddChild(string(keys.Node().Data), at)
	}
	n.keySpan = at
	n.recordValue(data, pair.Value(), findValueStart(data, at.end))
}

// recordValue records a value and everything nested in it. start is the offset of the value,
// because the parser doesn't return it for lists.
func (n *sourcePositionTree) recordValue(data []byte, value *unstable.Node, start int) {
	n.valueSpan = byteRangeOf(value)
	switch value.Kind {
	case unstable.Array:
		n.valueSpan = byteRange{start: start, end: start + 1}
		for items := value.Children(); items.Next(); {
			item := &sourcePositionTree{keySpan: n.valueSpan}
			item.recordValue(data, items.Node(), start)
			n.listItemPositions = append(n.listItemPositions, item)
		}
	case unstable.InlineTable:
		for pairs := value.Children(); pairs.Next(); {
			n.recordKeyValue(data, pairs.Node())
		}
	default: // a scalar
	}
}

func byteRangeOf(n *unstable.Node) byteRange {
	return byteRange{start: int(n.Raw.Offset), end: int(n.Raw.Offset + n.Raw.Length)}
}

// findValueStart returns the offset of the value whose key ends at the given offset.
func findValueStart(data []byte, offset int) int {
	rest := string(data[min(offset, len(data)):min(offset+256, len(data))])
	trimmed := strings.TrimLeft(strings.TrimPrefix(strings.TrimLeft(rest, " \t"), "="), " \t")
	return offset + len(rest) - len(trimmed)
}
