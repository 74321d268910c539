package main

// daemonFile leaves every limit at its default, except the budget of rollbacks.
const daemonFile = `
plans = ["plans/*.toml"]

[nats]
store  = "nats"
listen = "127.0.0.1:0"

[trust]
required = false

[prometheus.main]
url = "<prometheus>"

[http]
listen = "<listen>"
<pprof>

[budget]
all = "none"

[executor.deployer]
use         = "webhook"
url         = "<services>/rollback"
secret_file = "secret"

[group.oncall]
people = ["ana", "ben"]

[notify]
chat = ["log"]
`

const shortPlanFile = `
service        = "<service>"
owner          = "platform"
preset         = "prometheus-http"
select.version = "version"
bake           = "1m"
window         = "30s"

[[rule]]
kind  = "error-rate"
judge = "threshold"
max   = "5%"
`

const planFile = `
service        = "<service>"
owner          = "platform"
preset         = "prometheus-http"
select.version = "version"
mode           = "enforce"
interval       = "15s"
bake           = "<bake>"

[[rule]]
kind = "error-rate"
max  = "5%"
<judge>

[[rule]]
kind = "latency"
max  = "500ms"
<judge>

[[rule]]
kind     = "crash"
restarts = "restarts_total"
max      = 2

[[rule]]
kind    = "up"
targets = "ready"

[[rule]]
kind = "saturation"
expr = 'max(memory_ratio{job="$service", version="$version"})'

[[rollback]]
use        = "deployer"
reversible = true

[[authority]]
decide = "auto"

[[authority]]
decide = "ask"
`
