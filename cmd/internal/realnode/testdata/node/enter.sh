#!/usr/bin/env bash
# enter.sh SCRIPT: runs a script on the node, and within its limits. What it leaves running ends with the node.
set -euo pipefail
cd "${0%/*}"
while read -r group; do echo $$ >"$group/cgroup.procs"; done < <(grep -E '/(memory|pids|cpu)[/,]' cgroups)
node=$(<pid)
exec nsenter --target "$node" --net --mount --uts --ipc --pid="/proc/$node/ns/pid_for_children" bash -euo pipefail -c "cd /run/node; $1"
