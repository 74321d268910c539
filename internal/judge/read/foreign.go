package read

// ForeignMetrics matches the metrics of runtimes, sidecars and the platform. They can have a service's labels, but count
// neither its requests nor its failures.
const ForeignMetrics = "(promhttp|go|nodejs|process|jvm|jmx|python|dotnet|system_runtime|system_net|erlang|scrape|net_conntrack|" +
	"container|kube|kubelet|prober|istio|envoy|hikaricp|executor|workqueue)_.*"
