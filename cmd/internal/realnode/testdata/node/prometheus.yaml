# The series get the labels that kube-prometheus-stack gives them.
global: {scrape_interval: 15s}
scrape_configs:
  - job_name: pods
    http_sd_configs: [{url: "https://10.88.0.1:8000/targets", tls_config: {ca_file: ca.crt}, refresh_interval: 3s}]
  - job_name: kubelet
    scheme: https
    honor_labels: true
    tls_config: {ca_file: ca.crt, cert_file: admin.crt, key_file: admin.key}
    static_configs:
      - {targets: ["10.88.0.1:10250"], labels: {node: node1, metrics_path: /metrics/cadvisor}}
      - {targets: ["10.88.0.1:10250"], labels: {node: node1, metrics_path: /metrics/probes}}
    relabel_configs: [{source_labels: [metrics_path], target_label: __metrics_path__}]
