package eventsource

import (
	"encoding/json"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// Input is what expressions see of an event.
type Input struct {
	Body       map[string]any    // with json.Number for numbers; of a CloudEvent, its data
	Headers    map[string]string // by lower-case name
	CloudEvent map[string]string // its attributes; empty for other events
	Query      map[string]string
	Subject    string
}

func (in Input) variablesFor(key string) map[string]any {
	adapter := jsonAdapter{keepsDecimalsAsText: key == "version" || key == "previous"}
	return map[string]any{"body": adapter.NativeToValue(in.Body), "headers": in.Headers, "ce": in.CloudEvent, "query": in.Query, "subject": in.Subject}
}

// jsonAdapter converts JSON for CEL without rounding long IDs, or turning the version 1.10 into 1.1.
type jsonAdapter struct{ keepsDecimalsAsText bool }

func (a jsonAdapter) NativeToValue(value any) ref.Val {
	switch value := value.(type) {
	case map[string]any:
		return types.NewStringInterfaceMap(a, value)
	case []any:
		return types.NewDynamicList(a, value)
	case json.Number:
		if integer, err := value.Int64(); err == nil {
			return types.Int(integer)
		}
		if decimal, err := value.Float64(); err == nil && !a.keepsDecimalsAsText {
			return types.Double(decimal)
		}
		return types.String(value)
	}
	return types.DefaultTypeAdapter.NativeToValue(value)
}
