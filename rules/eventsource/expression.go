package eventsource

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/interpreter"

	"github.com/bakewatch/bakewatch/rules"
)

// maxCost limits one evaluation, in CEL's units of about one operation. Unlike a timeout, it gives
// the same answer each time that an event is read.
const maxCost = 50_000

// maxExpressionBytes bounds the type checker, whose time grows faster than the text.
const maxExpressionBytes = 8 << 10

// Expression is the CEL expression of one key.
type Expression struct{ Key, Text string }

// String returns the expression as in TOML, on one line.
func (e Expression) String() string {
	return fmt.Sprintf("%s = '%s'", e.Key, strings.Join(strings.Fields(e.Text), " "))
}

// Check compiles and type-checks the expression. Its error is a *rules.ConfigKeyError.
func (e Expression) Check() error {
	_, err := e.program(eventScope)
	return err
}

// Evaluate returns the value as the native event has it in JSON, or nil if there is none.
func (e Expression) Evaluate(in Input) (any, error) {
	return e.evaluateInScope(eventScope, in.variablesFor(e.Key))
}

func (e Expression) evaluateInScope(s *scope, variables map[string]any) (any, error) {
	program, err := e.program(s)
	if err != nil {
		return nil, err
	}
	value, _, err := program.Eval(variables)
	if _, ok := errors.AsType[interpreter.EvalCancelledError](err); ok {
		return nil, fmt.Errorf("exceeds the cost limit of %d steps; avoid loops over long lists", maxCost)
	}
	if err != nil {
		return nil, err
	}
	want := resultTypeOf(e.Key)
	if value = unwrapOptional(value); isEmpty(value) {
		return nil, nil
	}
	if got, ok := value.Type().(*types.Type); !ok || !slices.Contains(want.kinds, got.Kind()) {
		return nil, fmt.Errorf("must give %s, not %s", want.name, value.Type().TypeName())
	}
	return want.convert(value)
}

func (e Expression) program(s *scope) (cel.Program, error) {
	if cached, ok := s.programs.Load(e); ok {
		return cached.(cel.Program), nil
	}
	if len(e.Text) > maxExpressionBytes {
		return nil, &rules.ConfigKeyError{Key: e.Key, Err: fmt.Errorf("is longer than %d KiB", maxExpressionBytes>>10), Hint: "shorten it; lists of names belong in the plans' aliases"}
	}
	env, err := s.environment()
	if err != nil {
		return nil, err
	}
	ast, issues := env.Compile(e.Text)
	if issues.Err() != nil {
		return nil, e.newCompileError(s, issues.Errors()[0])
	}
	got, want := ast.OutputType(), resultTypeOf(e.Key)
	if got.TypeName() == types.OptionalType.TypeName() {
		got = got.Parameters()[0]
	}
	if got.Kind() != types.DynKind && !slices.Contains(want.kinds, got.Kind()) {
		return nil, &rules.ConfigKeyError{Key: e.Key, Err: fmt.Errorf("must give %s, not %s", want.name, got)}
	}
	program, err := env.Program(ast, cel.CostLimit(maxCost))
	if err != nil {
		return nil, &rules.ConfigKeyError{Key: e.Key, Err: err}
	}
	s.programs.Store(e, program)
	return program, nil
}

func (e Expression) newCompileError(s *scope, issue *cel.Error) error {
	message, _, _ := strings.Cut(strings.TrimSuffix(issue.Message, " (in container '')"), " expecting {")
	err := &rules.ConfigKeyError{Key: e.Key, Err: errors.New(message)}
	if strings.HasPrefix(message, "undeclared reference") {
		err.Hint = "expressions see " + s.variableNames
		if rules.IsValidName(e.Text) {
			err.Hint += fmt.Sprintf(`; for a fixed text, write %s = '%q'`, e.Key, e.Text)
		}
	}
	lines := strings.SplitAfter(e.Text, "\n")
	if n := issue.Location.Line() - 1; n >= 0 && n < len(lines) {
		line := []rune(lines[n])
		before := strings.Join(lines[:n], "") + string(line[:max(0, min(issue.Location.Column(), len(line)))])
		err.InvalidValueOffset, err.InvalidPartLength = min(len(before), len(e.Text)-1), 1
	}
	return err
}
