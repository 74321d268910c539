#!/usr/bin/env bash
# haproxy.sh rollback|live: blue-green with HAProxy. A map names the live backend, in one line: "live shop-blue".
#
#   global
#     stats socket /run/haproxy/admin.sock mode 660 level admin
#   frontend shop
#     use_backend %[str(live),map(/etc/haproxy/maps/shop.map)]
#   backend shop-blue
#     server a 10.0.0.1:8080 check
#   backend shop-green
#     server a 10.0.0.2:8080 check
#
# Traps:
# - "Switch to the other color" switches back when it runs twice, and the other color may already have the next
#   release. So this asks the servers for their version.
# - A reload forgets what was set over the socket. So this writes the map's file too.
# - socat exits with 0 when HAProxy refuses a command. So this reads the reply.
# - A server in maintenance, draining or with weight 0 answers curl, but gets no traffic.
# - WebSockets and other open streams stay on the bad version until they close.
# - This switches one HAProxy. If you have several, run it on each.
. "$(dirname "$0")/common.sh" || exit 78

: "${SOCKET:=/run/haproxy/admin.sock}"
: "${MAP:=/etc/haproxy/maps/$BAKEWATCH_SERVICE.map}" # spelled as in haproxy.cfg
: "${BACKENDS:=$BAKEWATCH_SERVICE-blue $BAKEWATCH_SERVICE-green}"
: "${VERSION_PATH:=/version}"

ask_haproxy() { socat -t 5 - "UNIX-CONNECT:$SOCKET" <<<"$1"; }

print_live_backend() { ask_haproxy "show map $MAP" | awk '$2 == "live" { print $3 }'; }

# Columns: 5 address, 6 state (1 starting, 2 up), 7 maintenance or drain, 8 weight, 19 port. Flag 4 in column 7 only
# says that the server was disabled at first.
list_backend_versions() {
	ask_haproxy "show servers state $1" | awk -v backend="$1" -v path="$VERSION_PATH" '
		$4 ~ /^bakewatch-control-/ { next } # from haproxy-control.sh
		$2 == backend && $6 ~ /^[12]$/ && $7 ~ /^[04]$/ && $8 > 0 { print "http://" ($5 ~ /:/ ? "[" $5 "]" : $5) ":" $19 path }' |
		fetch_versions | sort -u
}

list_versions() { list_backend_versions "$(print_live_backend)"; }

roll_back() {
	lock_folder "$(dirname "$MAP")"
	level=$(ask_haproxy "show cli level")
	[ "$level" = admin ] || refuse "$SOCKET needs level admin"
	live_backend=$(print_live_backend)
	[ "$live_backend" ] || refuse "HAProxy has no map $MAP with the key live"
	versions=$(list_backend_versions "$live_backend")
	refuse_if_other_version "$versions"
	for backend in "$live_backend" $BACKENDS; do
		versions=$(list_backend_versions "$backend")
		[ "$versions" = "$BAKEWATCH_TO" ] || continue
		replace_file "$MAP" "$(awk '$1 != "live"' "$MAP" && echo "live $backend")"
		begin_change
		reply=$(ask_haproxy "set map $MAP live $backend")
		[ -z "$reply" ] || { echo "$reply" >&2 && exit 1; }
		return
	done
	refuse "no backend is ready with $BAKEWATCH_TO: tried $BACKENDS"
}

require_programs socat curl
main "$@"
