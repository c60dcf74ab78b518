#!/bin/sh
# Debian says "configure" and the version that was there before, Fedora how many versions are there now.
set -e
case "$1:$2" in
configure: | 1:*) upgrade= ;;
configure:* | 2:*) upgrade=yes ;;
*) exit 0 ;; # something failed, and Debian goes back
esac

# No file of the package, so that an upgrade never asks about it.
if [ ! -e /etc/remit/remit.env ]; then
	install -m 640 -g remit /usr/share/remit/remit.env /etc/remit/remit.env
fi
# Only systemd reads it, so a node on this machine does not get the database password.
if [ ! -e /etc/remit/relay.env ]; then
	install -m 600 /usr/share/remit/relay.env /etc/remit/relay.env
fi

[ -d /run/systemd/system ] || exit 0 # in a container, for example
systemctl daemon-reload || true
if [ "$upgrade" ]; then
	# Waits until the node has finished its calls, and the new one takes some. It reads its data first.
	timeout 300 systemctl try-restart remit.service ||
		echo "remit: the node does not run yet. To see why: journalctl -u remit" >&2
	systemctl try-restart remit-relay.service ||
		echo "remit: the relay did not restart. To see why: journalctl -u remit-relay" >&2
elif [ -f /etc/systemd/system/remit.service ]; then
	echo "remit: /etc/systemd/system/remit.service is there already, and is used instead of the service of this package."
	echo "To change that: https://github.com/remit-io/remit/blob/main/docs/operations/upgrade.md#upgrade"
else
	echo "remit does not run yet. Write its settings to /etc/remit/remit.env. Then: systemctl enable --now remit"
fi
