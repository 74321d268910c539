package peers

// tunedSettings are the settings for all services. `make quality-tune` writes them.
var tunedSettings = map[string]ToolSetting{
	"argo rollouts":      {LimitFactor: 4, FailureCountOrMinutes: 8},     // false alarms: 5
	"flagger":            {LimitFactor: 4, FailureCountOrMinutes: 6},     // false alarms: 1
	"consecutive checks": {LimitFactor: 4, FailureCountOrMinutes: 3},     // false alarms: 2
	"mann-whitney":       {LimitFactor: 0.002, FailureCountOrMinutes: 1}, // false alarms: 5
	"burn rate":          {LimitFactor: 1, FailureCountOrMinutes: 1},     // false alarms: 4
}
