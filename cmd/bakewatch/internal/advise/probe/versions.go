package probe

import "regexp"

var (
	// UsualLabel matches the labels of targets and requests, which hold no version.
	UsualLabel = regexp.MustCompile(`^(exported_)?(instance|pod|job|namespace|container|endpoint|service|app|code|status|status_code|method|path|route|handler|uri)$`)
	// RuntimeLabel matches labels with the version of a runtime or library, not that of the service.
	RuntimeLabel = regexp.MustCompile(`(?i)(^|_)(go|java|jvm|python|node|runtime|sdk|distro|scope|os|kernel|kubelet|protocol|http|tls|api|chart)_?version$`)
	// RuntimeMetric matches info metrics with such a version.
	RuntimeMetric = regexp.MustCompile(`^(jvm|java|go|python|nodejs|ruby|php|dotnet|erlang|kube_node|kubernetes|nginx_ingress_controller|envoy|istio|flask_exporter)_(build_|runtime_|version_)?info$`)
	// FixedVersion matches values that don't change with a deployment.
	FixedVersion = regexp.MustCompile(`(?i)^(latest|unknown|main|master|dev|\(devel\))$`)
)
