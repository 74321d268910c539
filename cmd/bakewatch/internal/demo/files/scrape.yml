# For the demo with controls, whose instances come and go.
scrape_configs:
  - job_name: shop
    scrape_interval: 500ms
    http_sd_configs:
      - url: "{{.ShopAPI}}/targets"
        refresh_interval: 250ms
