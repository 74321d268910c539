# shellcheck shell=bash
# The part that all scripts in this folder share. A rollback script defines two functions and calls main:
#
#   list_versions   prints each version that runs, and "?" for an instance that doesn't tell or isn't ready
#   roll_back       checks all it can, calls begin_change, and switches to $BAKEWATCH_TO
set -euo pipefail
shopt -s inherit_errexit

# Exit codes 75 and 78 promise that nothing changed. So a command's own code is never passed on: any failure is
# 75 (try again) before begin_change, and 1 (unknown) after it.
failure_code=75
trap '[ $? = 0 ] || exit $failure_code' EXIT
begin_change() { failure_code=1; }
fail() { echo "$*" >&2 && exit 1; }
refuse() { failure_code=78 && fail "$@"; }
try_later() { failure_code=75 && fail "$@"; }

require_programs() {
	for program; do command -v "$program" >/dev/null || refuse "$program is not on PATH"; done
}

# Names come from events, and become part of paths and commands.
is_plain_name() { [[ $1 =~ ^[A-Za-z0-9][A-Za-z0-9._+-]*$ ]]; }

# Deploy with `flock FOLDER your-command`, so that a deployment and a rollback never overlap.
lock_folder() {
	require_programs flock
	[ -w "$1" ] || refuse "can't write to $1"
	exec 9<"$1"
	flock -n 9 || try_later "a deployment has locked $1"
}

# Prints the version that each URL on standard input returns.
fetch_versions() {
	local url version
	while read -r url; do
		if version=$(curl -fsSg --noproxy '*' --max-time 3 "$url") && is_plain_name "$version"; then
			echo "$version"
		else
			echo '?'
		fi &
	done
	wait
}

# A third version is probably the fix. An instance that doesn't tell stops nothing: the bad version may have crashed.
refuse_if_other_version() {
	local version
	while read -r version; do
		case $version in
		"$BAKEWATCH_FROM" | "$BAKEWATCH_TO" | '?' | '') ;;
		*) refuse "$version is deployed now, not $BAKEWATCH_FROM" ;;
		esac
	done <<<"$1"
}

# `ln -sf` onto a link to a folder puts the new link inside that folder. A rename replaces it in one step.
replace_link() { ln -sfn "$1" "$2.new" && mv -T "$2.new" "$2"; }

# Replaces a file in one step, and keeps its mode.
replace_file() { cp -p "$1" "$1.new" && printf '%s\n' "$2" >"$1.new" && mv "$1.new" "$1"; }

print_live_version() {
	local versions
	versions=$(list_versions | sort -u) || return
	is_plain_name "$versions" || { echo "no single version is live: ${versions//$'\n'/, }" >&2 && return 1; }
	echo "$versions"
}

is_target_live() {
	local version
	version=$(print_live_version) && [ "$version" = "$BAKEWATCH_TO" ]
}

# A plan may cover all environments, and a breach in staging must not roll back production.
refuse_if_other_environment() {
	[ "${BAKEWATCH_ENVIRONMENT:-}" = "${ENVIRONMENT:=production}" ] ||
		refuse "this executor is for $ENVIRONMENT; add one with ENVIRONMENT=${BAKEWATCH_ENVIRONMENT:-}"
}

main() {
	is_plain_name "$BAKEWATCH_SERVICE" || refuse "this script can't handle the name $BAKEWATCH_SERVICE"
	refuse_if_other_environment
	case $* in
	live)
		failure_code=1
		print_live_version
		;;
	rollback)
		is_plain_name "$BAKEWATCH_TO" || refuse "this script can't handle the version $BAKEWATCH_TO"
		roll_back
		exec 9<&- # a fix needn't wait for a target that doesn't start
		until is_target_live; do # at most for the plan's timeout
			echo "waiting for $BAKEWATCH_TO" >&2
			sleep 0.5
		done
		;;
	*) refuse "usage: $0 rollback|live" ;;
	esac
}
