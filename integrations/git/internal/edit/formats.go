package edit

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2/unstable"
	"go.yaml.in/yaml/v3"
)

const maxNodes, maxKeyLength, maxMerges = 100_000, 1024, 100

// inlineBytesPerNode counts YAML in a string by its length, because each alias has it parsed again. That allows 25 MB in all.
const inlineBytesPerNode = 256

// reader adds the values of any format to a file.
type reader struct {
	file  *File
	nodes int
	err   error
}

// visit counts a node. It ends aliases that multiply or contain themselves.
func (r *reader) visit(at Value) bool {
	if r.nodes++; r.nodes > maxNodes || max(len(at.Key), len(at.Slot)) > maxKeyLength {
		r.err = errors.New("it has more than 100,000 values, or a key of more than 1,024 bytes")
	}
	return r.err == nil
}

func (r *reader) add(v Value, text string, offset int) *Value {
	v.File, v.Text, v.offset = r.file, text, offset
	r.file.Values = append(r.file.Values, &v)
	return &v
}

func child(v Value, key, slot string) Value {
	if v.Key != "" {
		key = v.Key + "." + key
	}
	if v.Slot != "" {
		slot = v.Slot + "." + slot
	}
	v.Key, v.Slot = key, slot
	return v
}

// yamlReader reads a file, or a block of YAML in a string.
type yamlReader struct {
	*reader
	offsets [][]int // by line and column, which counts characters
	depth   int     // of merges
}

func (r *reader) readYAML(start, end int, at Value) error {
	text, y := r.file.text[start:end], yamlReader{reader: r, offsets: [][]int{nil}}
	for i, c := range text {
		last := len(y.offsets) - 1
		y.offsets[last] = append(y.offsets[last], start+i)
		if strings.ContainsRune("\n\r\u0085\u2028\u2029", c) && !strings.HasPrefix(text[i:], "\r\n") {
			y.offsets = append(y.offsets, nil)
		}
	}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		y.walk(document.Content[0], at)
	}
}

func (y yamlReader) offset(line, column int) int {
	if line > len(y.offsets) || column > len(y.offsets[line-1]) {
		return len(y.file.text)
	}
	return y.offsets[line-1][column-1]
}

func field(n *yaml.Node, keys ...string) string {
	if n = cmp.Or(n.Alias, n); len(keys) == 0 {
		return n.Value
	}
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == keys[0] {
			return field(n.Content[i+1], keys[1:]...)
		}
	}
	return ""
}

var (
	beforeScalar = regexp.MustCompile(`^([&!]\S*\s+(#.*\s+)*)*(["']|[|>].*\s+)?`) // anchor, tag, and quote or block header
	inlineYAML   = regexp.MustCompile(`(\.patch|^patchesStrategicMerge\.\d+|\.helm\.values|\.values\.yaml)$`)
	namedItems   = []string{"configMapGenerator", "secretGenerator", "replicas", "helmCharts"}
)

// walk returns the value if the node is a scalar.
func (y yamlReader) walk(n *yaml.Node, at Value) *Value {
	switch n = cmp.Or(n.Alias, n); {
	case !y.visit(at):
	case n.Kind == yaml.MappingNode:
		target := func(key string) string { return field(n, "target", key) }
		if selector := target("labelSelector") + target("annotationSelector"); strings.Contains(at.Key, "patches") && selector+target("kind")+target("name") != "" {
			at.Object = Object{Kind: target("kind"), Name: cmp.Or(target("name"), ".*"), Selector: selector}
		} else if kind := field(n, "kind"); at.Name == "" && kind != "" && (at.Slot == "" || at.Kind == "List") {
			at.Object = Object{Kind: kind, Namespace: field(n, "metadata", "namespace"), Name: field(n, "metadata", "name")}
		}
		at.siblings = map[string]*Value{}
		y.walkMapping(n, at)
	case n.Kind == yaml.SequenceNode:
		for i, item := range n.Content {
			if y.err != nil {
				break // each alias of a wide map would be searched for its name
			}
			index, name := strconv.Itoa(i), field(item, "name")
			if slices.Contains(namedItems, at.Key) {
				at.Name = name
			}
			y.walk(item, child(at, index, cmp.Or(name, index)))
		}
	case n.Style == yaml.LiteralStyle && inlineYAML.MatchString(at.Key):
		y.nodes += len(n.Value) / inlineBytesPerNode
		end := y.offset(n.Line+2+strings.Count(strings.TrimRight(n.Value, "\n"), "\n"), 1)
		if at.Slot = ""; n.Value != "" && y.readYAML(y.offset(n.Line+1, 1), end, at) != nil {
			return y.add(at, n.Value, y.offset(n.Line, n.Column)) // a template
		}
	case n.Tag != "!!null":
		offset := y.offset(n.Line, n.Column)
		at.isTyped = n.Style == 0
		return y.add(at, n.Value, offset+len(beforeScalar.FindString(y.file.text[offset:])))
	}
	return nil
}

// walkMapping takes a mapping's own keys before those that it merges, which they hide.
func (y yamlReader) walkMapping(n *yaml.Node, at Value) {
	var merged []*yaml.Node
	if n = cmp.Or(n.Alias, n); n.Kind == yaml.SequenceNode {
		merged = n.Content
	}
	own := map[string]bool{}
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content) && y.err == nil; i += 2 {
		key := field(n.Content[i])
		switch _, isHidden := at.siblings[key]; {
		case n.Content[i].Tag == "!!merge":
			merged = append(merged, n.Content[i+1])
		case own[key]:
			y.err = fmt.Errorf("line %d repeats the key %.80q", n.Content[i].Line, key)
		case isHidden:
			y.visit(at)
		default:
			if at.Key == "services" {
				at.Name = key
			}
			at.siblings[key] = y.walk(n.Content[i+1], child(at, key, key))
		}
		own[key] = key != ""
	}
	for _, m := range merged {
		if y.depth++; y.depth > maxMerges {
			y.err = errors.New("it merges more than 100 mappings into one")
		} else if y.visit(at) {
			y.walkMapping(m, at)
		}
	}
}

func (r *reader) readTOML(start int) error {
	tables := map[string]int{} // the length of each [[list]] so far
	descend := func(at Value, n *unstable.Node) Value {
		for keys := n.Key(); keys.Next() && r.visit(at); {
			at = child(at, string(keys.Node().Data), string(keys.Node().Data))
			if n.Kind == unstable.ArrayTable && keys.IsLast() {
				tables[at.Key]++
			}
			if last := tables[at.Key] - 1; last >= 0 {
				at = child(at, strconv.Itoa(last), strconv.Itoa(last))
			}
		}
		return at
	}
	var walk func(n *unstable.Node, at Value)
	walk = func(n *unstable.Node, at Value) {
		switch n.Kind {
		case unstable.KeyValue:
			walk(n.Value(), descend(at, n))
		case unstable.InlineTable:
			for items := n.Children(); items.Next() && r.err == nil; {
				walk(items.Node(), at)
			}
		case unstable.Array:
			for i, items := 0, n.Children(); items.Next() && r.visit(at); i++ {
				walk(items.Node(), child(at, strconv.Itoa(i), strconv.Itoa(i)))
			}
		default:
			at.isTyped = n.Kind != unstable.String
			r.add(at, string(n.Data), len(r.file.text)-len(strings.TrimLeft(r.file.text[start+int(n.Raw.Offset):], `"'`)))
		}
	}
	var parser unstable.Parser
	parser.Reset([]byte(r.file.text[start:]))
	for table := (Value{}); r.err == nil && parser.NextExpression(); {
		if n := parser.Expression(); n.Kind == unstable.KeyValue {
			walk(n, table)
		} else {
			table = descend(Value{}, n)
		}
	}
	return parser.Error()
}

// assignment also matches a block comment, to skip what is in it.
var assignment = regexp.MustCompile(`(?m)^[ \t]*(?:/\*(?s:.*?)\*/|(?:export +)?([\w.-]+)[ \t]*(?:[:?]?=|:)[ \t]*` +
	`(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|(.*?)(?:[ \t]+(?:#|//).*)?[ \t\r]*$))`)

func (r *reader) readLines(start int) {
	text := r.file.text[start:]
	if version := strings.TrimSpace(text); safeVersion.MatchString(version) {
		r.add(Value{}, version, start+strings.Index(text, version))
		return
	}
	for _, m := range assignment.FindAllStringSubmatchIndex(text, maxNodes+1) {
		if from, to := max(m[4], m[6], m[8]), max(m[5], m[7], m[9]); r.visit(Value{}) && from >= 0 {
			key := text[m[2]:m[3]]
			r.add(Value{Key: key, Slot: key, isTyped: m[8] >= 0 && path.Ext(r.file.Path) == ".tfvars"}, text[from:to], start+from)
		}
	}
}
