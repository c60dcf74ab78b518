#!/bin/sh
# Debian says "remove", and "purge" if the settings have to go too. Fedora says that no version remains.
set -e
case "$1" in
remove | purge | 0) ;;
*) exit 0 ;; # an upgrade
esac
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi
if [ "$1" = purge ]; then
	rm -f /etc/remit/remit.env /etc/remit/relay.env
	rm -rf /var/lib/remit-state
fi
for folder in /var/lib/remit /var/log/remit /etc/remit; do
	if [ -n "$(ls -A "$folder" 2>/dev/null)" ]; then
		echo "remit: $folder stays. If you do not need it any more: rm -r $folder"
	fi
done
