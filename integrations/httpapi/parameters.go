package httpapi

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

var parameterInExpressionPattern = regexp.MustCompile(`(?:^|[^.\w])parameters\.(\w+)`)

// bindParameters returns the recipe's parameters, which may be placeholders themselves.
func (r Recipe) bindParameters(lookup placeholderLookup) (bound map[string]any, err error) {
	bound = map[string]any{}
	for name, value := range r.Parameters {
		if bound[name], err = lookup.bindJSONValue(value); err != nil {
			return nil, &rules.ConfigKeyError{Key: parameterPrefix + name, Err: err}
		}
	}
	return bound, nil
}

// usedParameters returns the parameters that the requests name, and whether one sends the whole table.
func (r Recipe) usedParameters() (names []string, sendsAll bool) {
	for _, request := range r.requestsByKey() {
		for _, placeholder := range request.placeholderNames() {
			sendsAll = sendsAll || placeholder == "parameters"
			if name, ok := strings.CutPrefix(placeholder, parameterPrefix); ok {
				names = append(names, name)
			}
		}
		for _, expression := range request.expressions() {
			for _, match := range parameterInExpressionPattern.FindAllStringSubmatch(expression.Text, -1) {
				names = append(names, match[1])
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), sendsAll
}

// checkParametersAreUsed finds typos, which would leave a default such as the environment in place.
func (r Recipe) checkParametersAreUsed(keyPrefix string, parameters map[string]any) error {
	used, sendsAll := r.usedParameters()
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		if !sendsAll && !slices.Contains(used, name) {
			return &rules.ConfigKeyError{Key: keyPrefix + name, Err: errors.New("no request uses this parameter"), Hint: "the requests use: " + cmp.Or(strings.Join(used, ", "), "none")}
		}
	}
	return nil
}

// checkPlanParameters returns an error about a key of a plan's [[rollback]]. The fixed parameters limit what plans
// can do with the token.
func (r Recipe) checkPlanParameters(plan, fixed map[string]any) error {
	const keyPrefix = "with." + parameterPrefix
	errs := []error{r.checkParametersAreUsed(keyPrefix, plan)}
	for name := range plan {
		if fixed[name] != nil {
			errs = append(errs, &rules.ConfigKeyError{Key: keyPrefix + name, Err: errors.New("the config file sets it, so plans can't"), Hint: "remove it"})
		}
	}
	used, _ := r.usedParameters()
	for _, name := range used {
		if plan[name] == "" || plan[name] == nil && r.Parameters[name] == nil {
			errs = append(errs, &rules.ConfigKeyError{Key: keyPrefix + name, Err: errors.New("missing"), Hint: "set it here, or in the executor's parameters"})
		}
		if text, _ := plan[name].(string); placeholderPattern.MatchString(text) {
			errs = append(errs, &rules.ConfigKeyError{Key: keyPrefix + name, Err: errors.New("placeholders aren't replaced here"), Hint: "write the value, or move it to the executor's parameters"})
		}
	}
	return errors.Join(errs...)
}
