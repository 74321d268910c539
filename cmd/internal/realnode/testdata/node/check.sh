#!/usr/bin/env bash
# check.sh: says why this machine can't run a node, and fails. It tries the kernel's features in namespaces that end at once.
set -u

# need WHAT COMMAND...
need() {
	local output
	if output=$("${@:2}" 2>&1); then return; fi
	echo "it needs $1${output:+: $output}"
	exit 1
}

need root test "$(id -u)" = 0
need "util-linux, curl and openssl" hash findmnt nsenter setpriv unshare curl openssl
need "cgroup v1, and was never tried on v2" grep -q ' cgroup ' /proc/mounts
for controller in cpu cpuacct cpuset devices freezer memory pids; do
	need "to write to its own cgroup of the controller $controller" test -w "$("${0%/*}/cgroup.sh" $controller)/cgroup.procs"
done
need "the programs of make test-tools on PATH" hash etcd kube-{apiserver,controller-manager,scheduler,proxy} kubelet kubectl helm \
	containerd containerd-shim-runc-v2 runc docker-registry skopeo ip iptables
need "the CNI plugins in lib/cni, beside containerd's folder" ls "$(dirname "$(command -v containerd)")"/../lib/cni/{bridge,host-local,loopback}
need Prometheus hash prometheus promtool
need "to create namespaces" unshare --net --mount --pid --uts --ipc --cgroup --fork --mount-proc true
need overlayfs unshare --mount sh -ec 'mount -t tmpfs tmpfs /run; cd /run; mkdir a b c; mount -t overlay -o lowerdir=a,upperdir=b,workdir=c overlay a'
need "veth devices" unshare --net ip link add type veth
need bridges unshare --net ip link add type bridge
need "netfilter on bridges" unshare --net ls /proc/sys/net/bridge/bridge-nf-call-iptables
need "NAT in iptables" unshare --net iptables -t nat -A OUTPUT -m statistic --mode random --probability 0.5 -j DNAT --to-destination 10.88.0.2
need "the kernel's log, from which the kubelet learns of OOM kills" test -r /dev/kmsg
