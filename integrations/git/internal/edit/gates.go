package edit

import (
	"cmp"
	"regexp"
	"strings"
)

// Gate asks Bakewatch whether a version may be deployed, as the files in docs/ci do.
type Gate struct {
	At      *Value
	Service string
	Version Span // absent if it names none
}

var (
	commandKey = regexp.MustCompile(`^(.*\.)(args|command)\.\d+$`)
	gateScript = regexp.MustCompile(`bakewatch ready\b|/api/v1/ready\?`)
	gateOption = regexp.MustCompile(`(?:--|[?&])(service|version)[= ]["']?([^\s&"';]+)`)
)

// Gates finds them in a container's arguments, in scripts and URLs, and in the analyses of a Rollout.
func (f *File) Gates() (gates []Gate) {
	for _, v := range f.Values {
		var options map[string]Span
		switch {
		case v.Text == "ready" && commandKey.MatchString(v.Key):
			options = readOptions(f.listBelow(v, commandKey.FindStringSubmatch(v.Key)[1]))
		case v.Text == "bakewatch-ready" && strings.HasSuffix(v.Key, ".templateName"):
			analysis, _, _ := strings.Cut(v.Key, ".templates.")
			options = readOptions(f.listBelow(v, analysis+".args."))
		case gateScript.MatchString(v.Text):
			options = readOptions([]*Value{v})
		}
		if service := options["service"].Text; service != "" {
			gates = append(gates, Gate{v, service, options["version"]})
		}
	}
	return gates
}

// listBelow returns the values of the same object whose keys have the prefix.
func (f *File) listBelow(of *Value, prefix string) (values []*Value) {
	for _, v := range f.Values {
		if v.Object == of.Object && strings.HasPrefix(v.Key, prefix) {
			values = append(values, v)
		}
	}
	return values
}

func readOptions(values []*Value) map[string]Span {
	options := map[string]Span{}
	for i, v := range values {
		for _, match := range gateOption.FindAllStringSubmatchIndex(v.Text, -1) {
			name, value := v.Text[match[2]:match[3]], v.Whole().slice(match[4], match[5])
			options[name] = cmp.Or(options[name], value)
		}
		if name, isFlag := strings.CutPrefix(v.Text, "--"); isFlag && i+1 < len(values) {
			options[name] = values[i+1].Whole()
		}
		if strings.Contains(v.Key, ".args.") && strings.HasSuffix(v.Key, ".name") { // without a value, the Rollout computes it
			options[v.Text] = cmp.Or(v.Sibling("value"), Span{Value: v, Text: "{{valueFrom}}"})
		}
	}
	return options
}

// IsComputed reports whether the version comes from a variable.
func (g Gate) IsComputed() bool { return strings.ContainsAny(g.Version.Text, "${") }

// Around returns the value's text without the span.
func (s Span) Around() string { return s.Value.Text[:s.start] + s.Value.Text[s.start+len(s.Text):] }
