version: 0.1
log: {level: warn, accesslog: {disabled: true}}
storage: {filesystem: {rootdirectory: /var/lib/registry}}
http: {addr: "10.88.0.1:443", tls: {certificate: server.crt, key: server.key}}
