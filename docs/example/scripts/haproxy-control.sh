#!/usr/bin/env bash
# haproxy-control.sh start PROGRAM | stop: adds a control to the live backend of haproxy.sh, or to BACKEND.
# PROGRAM runs $BAKEWATCH_TO on $ADDRESS, in the foreground. The service's own job in Prometheus needs:
#
#   file_sd_configs:
#     - files: [/etc/prometheus/controls/shop/*.yml]
#
# Traps:
# - A saved process ID may be another's by now. So stop leaves a note for a supervisor, which ends its own process group.
# - `add server` ignores default-server, so repeat its weight and the like in SERVER_OPTIONS. It needs a dynamic
#   balance, such as roundrobin or leastconn.
# - A reload of HAProxy forgets the control, which then gets no requests.
# - Prometheus drops a target up to 10s after its file. With a shorter DRAIN_SECONDS, a last scrape may fail.
# - The control runs as the daemon's user, within the limits of its unit.
. "$(dirname "$0")/common.sh" || exit 78

: "${SOCKET:=/run/haproxy/admin.sock}"
: "${MAP:=/etc/haproxy/maps/$BAKEWATCH_SERVICE.map}"
: "${SERVER_OPTIONS:=}"
: "${VERSION_PATH:=/version}"
: "${TARGETS:=/etc/prometheus/controls/$BAKEWATCH_SERVICE}"
: "${VERSION_LABEL:=version}"
: "${LABELS:=}" # those that the job's other targets have, as in "env: production, zone: a"
: "${STATE:=/var/lib/bakewatch/controls}"
: "${DRAIN_SECONDS:=5}" # with exit_seconds, less than the 10s that a rollback waits
exit_seconds=2
stop_seconds=$((DRAIN_SECONDS + 20)) # has room for an HAProxy that doesn't answer

name=bakewatch-control-$BAKEWATCH_KEY
folder=$STATE/$name # locked while any of its processes runs
target=$TARGETS/$name.yml
log=$STATE/$BAKEWATCH_SERVICE-$BAKEWATCH_ENVIRONMENT.log

ask_haproxy() { socat -t 5 - "UNIX-CONNECT:$SOCKET" <<<"$1"; }

# Prints BACKEND/NAME. An HAProxy that is down has forgotten the server.
find_server() { ask_haproxy "show servers state" | awk -v name="$name" '$4 == name { print $2 "/" $4 }' || true; }

is_wanted() { [ -d "$folder" ] && [ ! -e "$folder/stop" ] && ((SECONDS < BAKEWATCH_LIFETIME)); }
has_ended() { [ -z "$(jobs -rp)" ]; }

# retry_for SECONDS COMMAND
retry_for() {
	local tenths
	for ((tenths = 0; tenths < $1 * 10; tenths++)); do
		if "$2"; then return 0; fi
		sleep 0.1
	done
	return 1
}

take_users_off() {
	server=$(find_server)
	[ -z "$server" ] || ask_haproxy "set server $server state maint" >&2
}

# HAProxy refuses while the server has connections, even idle ones.
delete_server() {
	server=$(find_server)
	[ -z "$server" ] || ask_haproxy "set server $server state maint; shutdown sessions server $server; del server $server" >&2
	[ -z "$(find_server)" ]
}

wait_until_ready() {
	local version='?'
	while [ "$version" = '?' ]; do
		sleep 0.2
		version=$(fetch_versions <<<"http://$ADDRESS$VERSION_PATH" 2>/dev/null)
		is_wanted || fail "it was stopped before it was ready"
		if has_ended; then
			failure_code=70
			fail "$BAKEWATCH_TO ended at its start: $(tail -n 3 "$log")"
		fi
	done
	[ "$version" = "$BAKEWATCH_TO" ] || fail "$ADDRESS runs $version, not $BAKEWATCH_TO"
}

put_users_on() {
	reply=$(ask_haproxy "add server $BACKEND/$name $ADDRESS check $SERVER_OPTIONS")
	[ "$(find_server)" ] || fail "HAProxy says: $reply"
	echo "[{targets: ['$ADDRESS'], labels: {$VERSION_LABEL: '$BAKEWATCH_TO', $LABELS}}]" >"$target.new"
	chmod a+r "$target.new"
	mv "$target.new" "$target"
	reply=$(ask_haproxy "enable health $BACKEND/$name; enable server $BACKEND/$name")
	[ -z "$reply" ] || fail "HAProxy says: $reply"
}

clean_up() {
	set +e
	trap '' TERM PIPE
	take_users_off
	if [ -e "$target" ]; then
		rm "$target"
		has_ended || sleep "$DRAIN_SECONDS"
	fi
	kill -TERM -- -$$
	retry_for $exit_seconds has_ended
	retry_for $exit_seconds delete_server
	echo "$failure_code" >&7
	kill -KILL -- -$$
}

# Prints the exit code for start, and stays until the control has ended.
supervise() {
	exec 7>&1 >&2
	begin_change
	trap clean_up EXIT
	# This limit only counts if someone kills the supervisor.
	timeout --foreground -s KILL $((BAKEWATCH_LIFETIME + stop_seconds)) "$@" >&8 2>&8 7>&- &
	wait_until_ready
	put_users_on
	echo 0 >&7
	exec 7>/dev/null >&8 2>&8
	while is_wanted && ! has_ended; do sleep 0.2; done
	take_users_off
	# After a crash, the target stays, so that Bakewatch sees it down.
	while is_wanted; do sleep 0.2; done
}

start() {
	refuse_if_other_environment
	require_programs socat curl setsid timeout "$1"
	is_plain_name "$BAKEWATCH_TO" || refuse "this script can't handle the version $BAKEWATCH_TO"
	[ "${ADDRESS:-}" ] || refuse "set ADDRESS to a spare IP address and port"
	[ -w "$TARGETS" ] || refuse "can't write to $TARGETS"
	level=$(ask_haproxy "show cli level")
	[ "$level" = admin ] || refuse "$SOCKET needs level admin"
	: "${BACKEND:=$(ask_haproxy "show map $MAP" | awk '$2 == "live" { print $3 }')}"
	[ "$BACKEND" ] || refuse "HAProxy has no map $MAP with the key live; set MAP or BACKEND"
	mkdir -p "$STATE"
	exec 8>>"$log"
	flock -n 8 || try_later "another control of $BAKEWATCH_SERVICE still runs"
	if socat -u /dev/null "TCP:$ADDRESS,connect-timeout=3" 2>/dev/null; then try_later "$ADDRESS is in use"; fi
	: >"$log"
	mkdir -p "$folder"
	lock_folder "$folder"
	begin_change
	code=$(BACKEND=$BACKEND setsid --fork "$0" supervise "$@")
	failure_code=${code:-1}
	exit "$failure_code"
}

stop() {
	begin_change
	if { exec 9<"$folder"; } 2>/dev/null; then
		touch "$folder/stop" || [ ! -d "$folder" ] # another stop may have been faster
		take_users_off
		flock -w $stop_seconds 9 || fail "a process of the control on $ADDRESS still runs"
	fi
	# These are left if the supervisor was killed, as by a reboot.
	rm -rf "$target" "$target.new" "$folder"
	retry_for $exit_seconds delete_server || fail "HAProxy still has the server $name"
}

is_plain_name "$BAKEWATCH_SERVICE" || refuse "this script can't handle the name $BAKEWATCH_SERVICE"
case $* in
start\ * | supervise\ * | stop | stop\ *) "$@" ;;
*) refuse "usage: $0 start PROGRAM | stop" ;;
esac
