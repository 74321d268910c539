#!/usr/bin/env bash
# Starts a control plane, a registry, containerd, the kubelet and kube-proxy, and ends when pods can run.
set -euo pipefail
ip=10.88.0.1

start() { "$@" >"logs/$1.log" 2>&1 & }

# The test has the deadline.
wait_for() { until "$@"; do sleep 0.5; done; }

# certify NAME SUBJECT OPTION...
certify() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.crt" -subj "${@:2}"; }

certify ca /CN=ca
signed=(-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:false)
certify server /CN=node1 "${signed[@]}" -addext "subjectAltName=IP:$ip,IP:10.96.0.1,DNS:node1,DNS:registry.example.com"
certify admin /O=system:masters/CN=admin "${signed[@]}"
certify kubelet /O=system:nodes/CN=system:node:node1 "${signed[@]}"
openssl genrsa -out accounts.key 2048
sed s/admin/kubelet/g admin.conf >kubelet.conf
echo "maxOpenFiles: $(ulimit -Hn)" >>kubelet.yaml # more would need CAP_SYS_RESOURCE
ln -s "$(dirname "$(command -v containerd)")/../lib/cni" cni-plugins
install -D <(echo '{"default": [{"type": "insecureAcceptAnything"}]}') "$HOME/.config/containers/policy.json" # no image is signed
install -d -m 700 /var/lib/disk/lost+found

start etcd --data-dir /var/lib/etcd --logger zap --log-level error
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $ip --advertise-address $ip --service-cluster-ip-range 10.96.0.0/16 \
	--tls-cert-file server.crt --tls-private-key-file server.key --client-ca-file ca.crt --authorization-mode Node,RBAC \
	--service-account-key-file accounts.key --service-account-signing-key-file accounts.key --service-account-issuer https://kubernetes.default.svc \
	--kubelet-client-certificate admin.crt --kubelet-client-key admin.key
start docker-registry serve registry.yaml
start containerd --config containerd.toml
wait_for ./push.sh pause:1 ROLE=pause
wait_for kubectl get --raw /readyz

start kube-controller-manager --kubeconfig admin.conf --leader-elect=false --secure-port 0 --root-ca-file ca.crt \
	--service-account-private-key-file accounts.key --node-monitor-grace-period 5m --flex-volume-plugin-dir /var/lib/volume-plugins
start kube-scheduler --kubeconfig admin.conf --leader-elect=false --secure-port 0
# The zeros leave the machine's settings as they are.
start kube-proxy --kubeconfig admin.conf --cluster-cidr 10.88.0.0/16 --oom-score-adj 0 \
	--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
start kubelet --config kubelet.yaml --kubeconfig kubelet.conf --node-ip $ip
kubectl create --filename storage.yaml
wait_for kubectl wait node/node1 --for condition=Ready
wait_for kubectl get serviceaccount default
