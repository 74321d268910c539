global: { scrape_interval: 5s }
scrape_configs:
{{- range $job, $port := .Jobs}}
- job_name: {{$job}}
  static_configs: [{ targets: ["127.0.0.1:{{$port}}"] }]
  # Fewer series to backfill.
  metric_relabel_configs: [{ action: drop, source_labels: [__name__], regex: "(go|nodejs|haproxy_(process|frontend))_.*|.*_size_bytes_.*" }]
{{- end}}
