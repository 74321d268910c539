#!/usr/bin/env bash
# The node's first process. It hides the machine's cgroups, sockets and settings, and makes a network without a route out.
# The node sees this folder as /run/node. All else that it writes is in memory.
set -euo pipefail
trap 'touch failed' EXIT
[ $$ = 1 ] # anywhere else, these mounts would change the machine

hierarchies=$(awk '$3 == "cgroup" { sub(/^rw,(nosuid,|nodev,|noexec,|relatime,)*/, "", $4); print $2, $4 }' /proc/mounts)
mount -t sysfs sysfs /sys
mount -o remount,bind,ro /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
while read -r folder options; do mount --mkdir -t cgroup -o "$options" cgroup "$folder"; done <<<"$hierarchies"
for folder in /run /var/lib /var/log /var/tmp; do mount -t tmpfs tmpfs $folder; done
mount --mkdir --no-canonicalize --bind . /run/node
cd /run/node

# Only the sysctls of the network are the node's own. A kubelet insists on six others, so it gets files with those values.
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys
for setting in vm/{overcommit_memory=1,panic_on_oom=0} kernel/{panic=10,panic_on_oops=1} kernel/keys/root_max{keys=1000000,bytes=25000000}; do
	echo "${setting#*=}" >"/run/${setting##*/}"
	mount --bind "/run/${setting##*/}" "/proc/sys/${setting%=*}"
done

printf '127.0.0.1 localhost\n10.88.0.1 node1 registry.example.com\n' >hosts
echo 'nameserver 10.88.0.1' >resolv.conf
for file in hosts resolv.conf; do mount --bind $file /etc/$file; done
mount --make-rshared / # for the kubelet. unshare has made them private, so nothing reaches the machine

hostname node1
ip link set lo up
ip link add cni0 address 02:00:00:00:00:01 type bridge # otherwise its address changes with its pods
ip address add 10.88.0.1/16 dev cni0
ip link set cni0 up
ip route add 10.96.0.0/16 dev cni0 # Services
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables

./start.sh
touch ready
sleep infinity &
wait # collects the processes that lose their parent
