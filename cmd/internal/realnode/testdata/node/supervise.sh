#!/usr/bin/env bash
# supervise.sh: runs a node in cgroups and namespaces of its own, until standard input ends. That also happens if the test is killed.
# Then it removes the node, its cgroups and the folder of this script, which must be a copy.
set -euo pipefail
cd "${0%/*}"
[ -x bin/shop ] # only the copy has it
name=bakewatch-node-$$
groups=()

# The kernel ends the pods with the node's first process, and drops their mounts and network. That takes a moment.
remove_node() {
	set +e
	trap '' PIPE # a killed test no longer reads the output
	jobs -p | xargs --no-run-if-empty kill -KILL
	local group status=0 deadline=$((SECONDS + 120))
	for group in "${groups[@]}"; do
		while [ -d "$group" ] && ((SECONDS < deadline)); do
			find "${groups[@]}" -name freezer.state -exec sh -c 'echo THAWED >"$0"' {} \; # a frozen process can't end
			find "$group" -depth -type d -delete || sleep 0.2
		done 2>/dev/null
		if [ -d "$group" ]; then status=1; fi
	done
	rm -rf "$PWD"
	exit $status
}
trap remove_node EXIT

# They are below the caller's cgroups, whose limits therefore still apply.
for controllers in $(cut -d: -f2 /proc/self/cgroup); do groups+=("$(./cgroup.sh "$controllers")/$name"); done
mkdir "${groups[@]}"
printf '%s\n' "${groups[@]}" >cgroups
cpuset=$(./cgroup.sh cpuset)
for file in cpuset.cpus cpuset.mems; do cat "$cpuset/$file" >"$cpuset/$name/$file"; done
echo 4G >"$(./cgroup.sh memory)/$name/memory.limit_in_bytes" # all stories use 1.5G, with the node's files
echo 3000 >"$(./cgroup.sh pids)/$name/pids.max"              # and about 700 threads
echo 4096 >"$(./cgroup.sh cpu)/$name/cpu.shares"             # as four processes, so that probes pass on a busy machine

mkdir logs
(
	for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done
	exec setpriv --pdeathsig KILL unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc ./fence.sh
) >logs/node.log 2>&1 </dev/null &
echo $! >pid
cat >/dev/null
