#!/bin/sh
# Debian says "remove", Fedora that no version remains.
set -e
case "$1" in
remove | 0) ;;
*) exit 0 ;; # an upgrade
esac
if command -v systemctl >/dev/null; then
	for unit in remit-relay.service remit.service; do
		[ ! -d /run/systemd/system ] || systemctl stop "$unit" || true
		systemctl --quiet disable "$unit" || true
	done
fi
