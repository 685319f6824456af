#!/bin/sh
# This made level13.tar.gz: the data directory of the first of two brokers at feature level 13, as kill -9
# leaves it, with a topic, the disk's probe, and a demotion of the second broker.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level13.tar.gz
#
# HOLDFAST_BROKERS and SECOND choose other addresses than 127.0.0.1:19092 and 127.0.0.1:19093.
#
# It is kept to be opened by later versions, not to be made again.
# level13_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${HOLDFAST_BROKERS:-127.0.0.1:19092}"
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"

# server runs broker $1 at the address $2.
server() {
	id=$1 address=$2
	shift 2
	exec "$holdfast" server --node-id "$id" --data-dir "$work/data$id" --listeners "PLAINTEXT://$address" --admin-listen none \
		--set "broker.secret.file=$work/secret" --set log.retention.ms=-1 --set offsets.topic.num.partitions=1 \
		"$@" 2>>"$work/log"
}
trap 'kill -9 ${first:-} ${second:-} 2>/dev/null || true' EXIT

server 1 "$HOLDFAST_BROKERS" &
first=$!
until "$holdfast" topic list >/dev/null 2>&1; do sleep 0.2; done
"$holdfast" topic create orders -p 1 >&2
seq 0 2 | "$holdfast" produce orders

server 2 "${SECOND:-127.0.0.1:19093}" --bootstrap "$HOLDFAST_BROKERS" &
second=$!
until "$holdfast" cluster demote 2 >&2 && [ -s "$work/data1/holdfast.probe" ]; do sleep 1; done
kill "$second"
wait "$second" || true
kill -9 "$first"
wait "$first" || true
tar -C "$work/data1" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
