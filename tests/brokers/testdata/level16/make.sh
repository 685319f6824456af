#!/bin/sh
# This made level16.tar.gz: the data directory of one broker at feature level 16, as kill -9 leaves it.
# Its link old has promoted the topic moved by force, and is a standby of the topic orders, whose source starts at 3.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level16.tar.gz
#
# ADDRESS and SOURCE choose other addresses than 127.0.0.1:19092 and 127.0.0.1:19192.
#
# It is kept to be opened by later versions, not to be made again.
# level16_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
here=${ADDRESS:-127.0.0.1:19092}
there=${SOURCE:-127.0.0.1:19192}
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"

serve() {
	exec "$holdfast" server --node-id 1 --admin-listen none --set "broker.secret.file=$work/secret" --set log.retention.ms=-1 \
		--set offsets.topic.num.partitions=1 "$@" 2>>"$work/log"
}
serve --data-dir "$work/source" --listeners "PLAINTEXT://$there" &
source=$!
serve --data-dir "$work/data" --listeners "PLAINTEXT://$here" --set "mirror.link.old.bootstrap.servers=$there" \
	--set super.users=User:ANONYMOUS &
broker=$!
trap 'kill -9 $broker $source 2>/dev/null || true' EXIT

export HOLDFAST_BROKERS="$there"
until "$holdfast" cluster health >&2; do sleep 1; done
for topic in orders moved; do
	"$holdfast" topic create $topic -p 1 >&2
	seq 0 5 | "$holdfast" produce $topic
done
"$holdfast" topic trim orders --offset 3 --yes >&2
"$holdfast" group seek billing --topic orders --to 4 --execute >&2

export HOLDFAST_BROKERS="$here"
until "$holdfast" cluster health >&2; do sleep 1; done
"$holdfast" mirror create old --topics moved --yes >&2
"$holdfast" consume moved -n 6 >&2
"$holdfast" mirror promote --link old --force --skip-offsets 100 --yes >&2
"$holdfast" mirror standby old --topics orders --yes >&2
until "$holdfast" group describe billing | grep orders >&2; do sleep 1; done
sleep 1
kill -9 "$broker" "$source"
wait
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
