#!/usr/bin/env bash
# push.sh NAME:TAG VARIABLE=VALUE: pushes an image of the shop with that variable to the node's registry.
set -euo pipefail
cd "$(mktemp -d -p /var/tmp)"
trap 'rm -r "$PWD"' EXIT
tar -cf layer.tar -C /run/node/bin --mode 755 shop
cat >config.json <<END
{"os": "linux", "architecture": "$GOARCH", "config": {"Entrypoint": ["/shop"], "Env": ["$2"], "User": "65532"},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d' ' -f1)"]}}
END
echo '[{"Config": "config.json", "Layers": ["layer.tar"]}]' >manifest.json
tar -cf image.tar manifest.json config.json layer.tar
skopeo copy --quiet docker-archive:image.tar "docker://registry.example.com/$1"
