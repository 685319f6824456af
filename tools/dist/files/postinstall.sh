#!/bin/sh
# After the files of a package are in place. dpkg says "configure" and the version before,
# rpm says how many versions are installed.
set -e

case "$1" in
configure) before=$2 ;;
1) before= ;;
[2-9]*) before=some ;;
*) exit 0 ;; # dpkg takes something back
esac

getent group holdfast >/dev/null || groupadd --system holdfast
getent passwd holdfast >/dev/null ||
	useradd --system --gid holdfast --home-dir /var/lib/holdfast --no-create-home --shell /usr/sbin/nologin holdfast

if [ ! -e /var/lib/holdfast ]; then
	mkdir -m 750 /var/lib/holdfast
	chown holdfast:holdfast /var/lib/holdfast
fi

[ ! -d /run/systemd/system ] || systemctl daemon-reload || true

if [ -z "$before" ]; then
	echo "Holdfast is installed and not started. To set up a secured cluster, begin with: holdfast cluster init --help"
	echo "For a single open broker, check /etc/holdfast/server.properties, then run: systemctl enable --now holdfast"
	echo "The manual begins at /usr/share/doc/holdfast/docs/README.md"
elif [ -d /run/systemd/system ] && systemctl --quiet is-active holdfast; then
	echo "Holdfast is upgraded. The broker runs in the old version until: systemctl restart holdfast"
fi
