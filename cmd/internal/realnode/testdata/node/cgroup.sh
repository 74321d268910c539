#!/usr/bin/env bash
# cgroup.sh CONTROLLER: prints the folder of the caller's cgroup.
set -euo pipefail
mounted=$(findmnt --noheadings --first-only --types cgroup --options "$1" --output TARGET)
echo "$mounted$(grep -E "[:,]$1[:,]" /proc/self/cgroup | cut -d: -f3-)"
