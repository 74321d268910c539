package picture

import (
	"slices"
	"strconv"
	"strings"
)

// Of HTTP's 4xx, these ask for a login or for patience. A healthy release may add them on purpose.
var deliberateCodes = []int{401, 407, 429}

// plainCounterparts of the other 4xx are those of gRPC, by name and by number, and that of DNS.
var plainCounterparts = []string{
	"invalidargument", "3", "notfound", "5", "alreadyexists", "6", "permissiondenied", "7", "failedprecondition", "9", "outofrange", "11", "unimplemented", "12",
	"nxdomain",
}

// IsPlainRefusal is true for a status such as 400, 403 or 404. It is false for a class such as 4xx, which may hide a 401 or a 429.
func (s Status) IsPlainRefusal() bool {
	code, err := strconv.Atoi(s.Name)
	if err == nil && !strings.Contains(s.Label, "rpc") {
		return code/100 == 4 && !slices.Contains(deliberateCodes, code)
	}
	isCode := !slices.Contains(ExceptionLabels(), s.Label)
	return isCode && slices.Contains(plainCounterparts, strings.ToLower(strings.ReplaceAll(s.Name, "_", "")))
}
