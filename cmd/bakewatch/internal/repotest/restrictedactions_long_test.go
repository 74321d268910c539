//go:build long

package repotest

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// These tests check that every rollback is in the journal: only the RollbackRunner calls executors, it needs
// a Grant, and that is created in one place, from an entry that the journal has acknowledged. The compiler
// guarantees a part of this. For the rest, the tests read all code. That compiles the long tests and their
// dependencies, so they are long tests too.

// allowedPlacesByRestrictedAction lists the only functions that may do something, and test files that may too.
var allowedPlacesByRestrictedAction = map[string][]string{
	"calls Executor.Rollback": {
		"actions.RollbackRunner.rollBackWithRetriesAndConfirm",
		"integrations/exec/control_test.go", "watcher/loop/controls_test.go", "watcher/loop/scripts_test.go",
		"integrations/nats/executor_test.go", "cmd/bakewatch/internal/examplescripts/script_test.go",
		"cmd/bakewatch/internal/daemon/gitneighbors_test.go", "cmd/bakewatch/internal/daemon/store_test.go",
		"actions/timeout_test.go", "integrations/contract/executor.go", "integrations/kubernetes/helm_long_test.go", "integrations/kubernetes/sync_long_test.go",
		"integrations/exec/exec_test.go", "integrations/exec/reaper_linux_test.go", "integrations/exec/stop_test.go",
		"integrations/httpapi/recipes_test.go", "integrations/httpapi/webhook_test.go",
	},
	"creates an executor": {
		"actions.RollbackRunner.createExecutor",
		"cmd/bakewatch/internal/cli.dryRunRollback", "cmd/bakewatch/internal/advise/livecheck.Checker.newExecutor", "cmd/bakewatch/internal/daemon/intake.newExecutorOf", // they only ask it
		"cmd/bakewatch/internal/advise/readyprobe.Request.withExecutor", "cmd/bakewatch/internal/daemon/settings.Snapshot.newExecutor", // likewise
		"integrations/kubernetes/harness_long_test.go", "integrations/kubernetes/helm_long_test.go", "integrations/kubernetes/sync_long_test.go", "integrations/git/harness_test.go",
		"integrations/nats/executor_test.go", "cmd/bakewatch/internal/examplescripts/script_test.go",
		"cmd/bakewatch/internal/daemon/gitneighbors_test.go", "cmd/bakewatch/internal/daemon/store_test.go",
		"integrations/contract/executor.go", "watcher/loop/controls_test.go",
		"integrations/exec/exec_test.go", "integrations/exec/stop_test.go", "integrations/httpapi/recipes_test.go", "integrations/httpapi/webhook_test.go",
	},
	"sets a field of a Grant":   {"actions.NewGrant", "actions.Grant.WithBlockingNewerVersion", "actions.Grant.WithSupervision"},
	"creates a Grant":           {"watcher.Lane.UnfinishedRollbackGrant", "watcher.Lane.NextProposalStep", "actions/runner_test.go", "actions/timeout_test.go", "integrations/kubernetes/harness_long_test.go"},
	"sets a rollback intent":    {"watcher.applyRollbackIntent"},
	"applies a rollback intent": {"watcher.entryAppliers"},
	"applies entries directly":  {"watcher.Lane.WithEntryApplied"},
}

func TestOnlyTheRunnerCallsExecutors(t *testing.T) {
	did := findRestrictedActions(t, nil, "./...")
	for action, where := range allowedPlacesByRestrictedAction {
		for _, place := range where {
			if len(did[action][place]) == 0 {
				t.Errorf("nothing %s in %s anymore: remove it from restrictedActions", action, place)
			}
		}
		for place, at := range did[action] {
			if !slices.Contains(where, place) {
				t.Errorf("%s: %s %s", at[0], place, action)
			}
		}
	}
}

func TestGrantHasNoExportedFields(t *testing.T) {
	loaded := loadGoPackages(t, nil, "./actions")
	grant := loaded[0].Types.Scope().Lookup("Grant").Type().Underlying().(*types.Struct)
	for field := range grant.Fields() {
		if field.Exported() || field.Embedded() {
			t.Errorf("other packages can set Grant.%s", field.Name())
		}
	}
	if grant.NumFields() == 0 {
		t.Error("a Grant without fields proves nothing")
	}
}

// restrictedActionByExampleName lists the functions in testdata/restrictedactions by package, with what they do.
var restrictedActionByExampleName = map[string]map[string]string{
	"watcher": {
		"callRollback":              "calls Executor.Rollback",
		"takeRollbackMethod":        "calls Executor.Rollback",
		"callThroughOtherInterface": "calls Executor.Rollback",
		"createExecutor":            "creates an executor",
		"createGrant":               "creates a Grant",
		"createIntent":              "sets a rollback intent",
		"overwriteIntent":           "sets a rollback intent",
		"callApplyIntent":           "applies a rollback intent",
		"useEntryAppliers":          "applies entries directly",
	},
	"actions": {"setGrantField": "sets a field of a Grant", "takeGrantFieldAddress": "sets a field of a Grant"},
}

func TestRestrictedActionsAreFound(t *testing.T) {
	for in, examples := range restrictedActionByExampleName {
		code, err := os.ReadFile("testdata/restrictedactions/" + in + ".go")
		if err != nil {
			t.Fatal(err)
		}
		file, err := filepath.Abs(filepath.Join(repositoryRoot, in, "restrictedactions.go"))
		if err != nil {
			t.Fatal(err)
		}
		did := findRestrictedActions(t, map[string][]byte{file: code}, "./"+in)
		for name, action := range examples {
			if len(did[action][in+"."+name]) == 0 {
				t.Errorf("didn't find that %s.%s %s", in, name, action)
			}
		}
	}
}

// loadGoPackages type-checks packages of the module, with their tests and those behind build tags.
func loadGoPackages(t *testing.T, overlay map[string][]byte, patterns ...string) []*packages.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.LoadSyntax, Dir: repositoryRoot, Tests: overlay == nil, Overlay: overlay, BuildFlags: []string{"-tags=long"}, Context: t.Context(),
	}, patterns...)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range loaded {
		for _, err := range p.Errors {
			t.Fatal(err)
		}
	}
	return loaded
}

// findRestrictedActions returns the lines of restricted actions, by action and place.
func findRestrictedActions(t *testing.T, overlay map[string][]byte, patterns ...string) map[string]map[string][]string {
	t.Helper()
	root, err := filepath.Abs(repositoryRoot)
	if err != nil {
		t.Fatal(err)
	}
	did := map[string]map[string][]string{}
	for _, p := range loadGoPackages(t, overlay, patterns...) {
		for _, file := range p.Syntax {
			name, _ := filepath.Rel(root, p.Fset.Position(file.Package).Filename)
			for _, decl := range file.Decls {
				restrictedActionFinder{p.TypesInfo, func(action string, at token.Pos) {
					place := strings.TrimPrefix(strings.TrimSuffix(p.PkgPath, "_test"), modulePathPrefix) + "." + declarationNameAt(decl, at)
					if slices.Contains(allowedPlacesByRestrictedAction[action], name) {
						place = name
					}
					if did[action] == nil {
						did[action] = map[string][]string{}
					}
					did[action][place] = append(did[action][place], fmt.Sprintf("%s:%d", name, p.Fset.Position(at).Line))
				}}.inspectDeclaration(decl)
			}
		}
	}
	return did
}

// declarationNameAt returns the name of the function or variable at a position.
func declarationNameAt(decl ast.Decl, at token.Pos) string {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		if d.Recv == nil {
			return d.Name.Name
		}
		return strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*") + "." + d.Name.Name
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			if v, is := spec.(*ast.ValueSpec); is && v.Pos() <= at && at < v.End() {
				return v.Names[0].Name
			}
		}
	}
	return "?"
}

type restrictedActionFinder struct {
	typeInfo     *types.Info
	reportAction func(action string, at token.Pos)
}

func (r restrictedActionFinder) inspectDeclaration(decl ast.Decl) {
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			r.reportRestrictedMethodUse(n)
		case *ast.Ident:
			r.reportRestrictedIdentifier(n)
		case *ast.AssignStmt:
			for _, to := range n.Lhs {
				r.reportRestrictedAssignmentTarget(to)
			}
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				r.reportRestrictedAssignmentTarget(n.X)
			}
		case *ast.CompositeLit:
			r.reportRestrictedLiteralFields(n)
		}
		return true
	})
}

// reportRestrictedMethodUse finds uses of methods with the name and signature of an executor's.
func (r restrictedActionFinder) reportRestrictedMethodUse(n *ast.SelectorExpr) {
	method, is := r.typeInfo.Uses[n.Sel].(*types.Func)
	if !is || method.Signature().Recv() == nil {
		return
	}
	switch takes, gives := formatTupleTypes(method.Signature().Params()), formatTupleTypes(method.Signature().Results()); {
	case method.Name() == "Rollback" && takes == "context.Context, string" && gives == "error":
		r.reportAction("calls Executor.Rollback", n.Sel.Pos())
	case method.Name() == "NewExecutor" && strings.HasPrefix(gives, modulePathPrefix+"actions.Executor, "):
		r.reportAction("creates an executor", n.Sel.Pos())
	}
}

func formatTupleTypes(tuple *types.Tuple) string {
	var all []string
	for v := range tuple.Variables() {
		all = append(all, v.Type().String())
	}
	return strings.Join(all, ", ")
}

// reportRestrictedIdentifier finds uses of restricted functions and variables.
func (r restrictedActionFinder) reportRestrictedIdentifier(n *ast.Ident) {
	used := r.typeInfo.Uses[n]
	if used == nil || used.Pkg() == nil || used.Parent() != used.Pkg().Scope() {
		return
	}
	action := map[string]string{
		modulePathPrefix + "actions.NewGrant":            "creates a Grant",
		modulePathPrefix + "watcher.applyRollbackIntent": "applies a rollback intent",
		modulePathPrefix + "watcher.entryAppliers":       "applies entries directly",
	}[used.Pkg().Path()+"."+used.Name()]
	if action != "" {
		r.reportAction(action, n.Pos())
	}
}

// reportRestrictedAssignmentTarget finds fields that are set, or whose address is taken.
func (r restrictedActionFinder) reportRestrictedAssignmentTarget(to ast.Expr) {
	if field, is := to.(*ast.SelectorExpr); is {
		if selection := r.typeInfo.Selections[field]; selection != nil {
			r.reportRestrictedFieldWrite(selection.Recv(), field.Sel)
		}
	}
}

// reportRestrictedLiteralFields finds fields that a literal sets.
func (r restrictedActionFinder) reportRestrictedLiteralFields(n *ast.CompositeLit) {
	for _, element := range n.Elts {
		name := ast.NewIdent("")
		if pair, is := element.(*ast.KeyValueExpr); is {
			name, _ = pair.Key.(*ast.Ident)
		}
		if name != nil {
			r.reportRestrictedFieldWrite(r.typeInfo.TypeOf(n), &ast.Ident{NamePos: element.Pos(), Name: name.Name})
		}
	}
}

func (r restrictedActionFinder) reportRestrictedFieldWrite(of types.Type, field *ast.Ident) {
	if pointer, is := of.(*types.Pointer); is {
		of = pointer.Elem()
	}
	switch of.String() {
	case modulePathPrefix + "actions.Grant":
		r.reportAction("sets a field of a Grant", field.Pos())
	case modulePathPrefix + "watcher.Watch":
		if field.Name == "RollbackIntent" || field.Name == "RollbackIntentSeq" || field.Name == "" {
			r.reportAction("sets a rollback intent", field.Pos())
		}
	}
}
