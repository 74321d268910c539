package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// homeOfSearches is the one file that may search Bakewatch's own sentences, apart from the readers of old entries.
const homeOfSearches = "internal/phrase/searches.go"

// otherSearchers are files and folders that decide nothing by Bakewatch's sentences.
var otherSearchers = map[string]string{
	"rules/summary.go": "package phrase imports it",

	"cmd/benchmark":                                   "checks messages as a reader would",
	"cmd/bakewatch/internal/year":                     "reads the log of a daemon under test",
	"integrations/contract":                           "tests channels",
	"rules/internal/picturetest":                      "tests rules",
	"integrations/git/internal/change":                "reads the files of a repository",
	"integrations/git/internal/edit":                  "reads the files of a repository",
	"integrations/kubernetes/internal/stall/blame.go": "reads the messages of Kubernetes",
	"rules/eventsource/expression.go":                 "reads the errors of CEL",
	"integrations/kubernetes/internal/argocd":         "reads the results of Argo CD",
	"integrations/httpapi":                            "reads recipes, and the answers of other tools",
	"integrations/prometheus/transport.go":            "reads the errors of Prometheus",
	"integrations/alertmanager/alert.go":              "fills in users' placeholders",
	"integrations/web/webconfig.go":                   "reads the errors of a library",
	"rules/eventsource/source.go":                     "reads users' expressions",
	"rules/internal/pods/trouble.go":                  "reads the reasons of Kubernetes",
	"cmd/bakewatch/internal/daemon/cluster/podstate":  "reads the reasons of Kubernetes",
	"cmd/bakewatch/internal/cli/keysign.go":           "reads headers",
	"internal/deployed/deployed.go":                   "quotes the title of a commit",
	"internal/logpattern":                             "reads a service's logs",
	"internal/planlinks/fill.go":                      "reads the names of routes",
	"internal/releasetable/csv.go":                    "escapes cells",
}

var (
	searchFuncName   = regexp.MustCompile(`^(Contains|Has(Pre|Suf)fix|Cut.*|(Last)?Index|Trim(Pre|Suf)fix|Split.*|Replace.*|Count|EqualFold)$`)
	searchMethodName = regexp.MustCompile(`^(MatchString|Find(All)?String.*|ReplaceAll(Literal)?String.*)$`)
	literalWords     = regexp.MustCompile(`"[^"]*[a-z][^"]*"`)
	// proseName is that of fields, methods and parameters that hold sentences.
	proseName      = regexp.MustCompile(`(Reasons?|Text|Title|Lines|Harm|Blame|Worse|Hint|Message|Detail|Summarize)$`)
	proseParameter = regexp.MustCompile(`^(reason|title|headline|symptom|sentence|finding|said)$`)
)

// findSearches returns the calls that search a sentence. It follows sentences into a function's variables.
func findSearches(t *testing.T, name string, source []byte) (places []token.Position) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, declaration := range file.Decls {
		prose := proseVariables{}
		for node := range ast.Preorder(declaration) {
			prose.follow(node)
			call, isCall := node.(*ast.CallExpr)
			if isCall && isSearch(call) && prose.areIn(call.Args[0]) {
				places = append(places, files.Position(call.Pos()))
			}
		}
	}
	return places
}

// isSearch is false for what only takes a full stop or a line break away.
func isSearch(call *ast.CallExpr) bool {
	f, isSelected := call.Fun.(*ast.SelectorExpr)
	if !isSelected || len(call.Args) == 0 {
		return false
	}
	switch types.ExprString(f.X) {
	case "strings":
	case "phrase": // its general searches must get their words from the writer
		return slices.Contains([]string{"Quotes", "BeginsWith", "After", "Replace"}, f.Sel.Name) && literalWords.MatchString(types.ExprString(call.Args[1]))
	default:
		return searchMethodName.MatchString(f.Sel.Name)
	}
	if !searchFuncName.MatchString(f.Sel.Name) {
		return false
	}
	needle, isLiteral := call.Args[1].(*ast.BasicLit)
	if !isLiteral {
		return true
	}
	isTrimmed := strings.HasPrefix(f.Sel.Name, "Trim") && strings.Trim(needle.Value, `".:; `) == ""
	return !isTrimmed && !strings.Contains(needle.Value, `\`)
}

type proseVariables map[string]bool

func (p proseVariables) follow(node ast.Node) {
	mark := func(targets ...ast.Expr) {
		for _, target := range targets {
			if name, isName := target.(*ast.Ident); isName {
				p[name.Name] = true
			}
		}
	}
	switch n := node.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			if p.areIn(value) && len(n.Rhs) == 1 {
				mark(n.Lhs...)
			} else if p.areIn(value) {
				mark(n.Lhs[i])
			}
		}
	case *ast.RangeStmt:
		if p.areIn(n.X) {
			mark(n.Key, n.Value)
		}
	case *ast.CallExpr: // such as slices.ContainsFunc(m.Lines, func(line string) bool {…})
		if len(n.Args) != 2 || !p.areIn(n.Args[0]) {
			return
		}
		if f, isFunc := n.Args[1].(*ast.FuncLit); isFunc && f.Type.Params.NumFields() == 1 && len(f.Type.Params.List[0].Names) == 1 {
			mark(f.Type.Params.List[0].Names[0])
		}
	}
}

func (p proseVariables) areIn(expr ast.Expr) bool {
	return slices.ContainsFunc(slices.Collect(ast.Preorder(expr)), func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.SelectorExpr:
			return proseName.MatchString(n.Sel.Name)
		case *ast.Ident:
			return p[n.Name] || proseParameter.MatchString(n.Name)
		}
		return false
	})
}

func TestOnlyOneFileSearchesOwnSentences(t *testing.T) {
	t.Parallel()
	root, used := os.DirFS(repositoryRoot), map[string]bool{}
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && slices.Contains([]string{"testdata", "node_modules", "tools", ".git"}, entry.Name()) {
			return fs.SkipDir
		}
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || name == homeOfSearches || path.Base(name) == "stored.go" {
			return err
		}
		source, err := fs.ReadFile(root, name)
		for _, place := range findSearches(t, name, source) {
			excused := name
			for excused != "." && otherSearchers[excused] == "" {
				excused = path.Dir(excused)
			}
			used[excused] = true
			if excused == "." {
				t.Errorf("%s searches a sentence: give the fact a field, or move the search to %s", place, homeOfSearches)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for name := range otherSearchers {
		if !used[name] {
			t.Errorf("%s searches nothing: remove it from the list", name)
		}
	}
}

func TestSearchesInSentencesAreFound(t *testing.T) {
	for code, isFound := range map[string]bool{
		`return strings.Contains(e.Reason, " pod")`:                                                    true,
		`return strings.HasPrefix(e.GraveHarm.Text, serving.WorseText)`:                                true,
		`return pattern.MatchString(m.Title)`:                                                          true,
		`first, _ := split(e.Text); return strings.Contains(first, m.Version)`:                         true,
		`for _, line := range m.Lines { if strings.HasSuffix(line, "x") { return true } }`:             true,
		`_, _, has := strings.Cut(reason, ". "); return has`:                                           true,
		`return slices.ContainsFunc(m.Lines, func(l string) bool { return strings.Contains(l, "x") })`: true,
		`return phrase.Quotes(e.Reason, " pod")`:                                                       true,
		`return phrase.Quotes(e.Reason, run.Text)`:                                                     false,
		`return strings.TrimSuffix(e.Reason, ".") == ""`:                                               false,
		`return strings.HasPrefix(e.Version, "v")`:                                                     false,
	} {
		if found := findSearches(t, "a.go", []byte("package a\nfunc f() bool { "+code+" }")); (len(found) > 0) != isFound {
			t.Errorf("%s: found %v", code, found)
		}
	}
}
