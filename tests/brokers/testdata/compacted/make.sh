#!/bin/sh
# This made compacted.tar.gz: the data directory of one broker at feature level 8, with a compacted
# topic, as kill -9 leaves it. The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > compacted.tar.gz
#
# HOLDFAST_BROKERS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
# level8_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${HOLDFAST_BROKERS:-127.0.0.1:19092}"

"$holdfast" server --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" --admin-listen none \
	--set log.cleaner.backoff.ms=50 2>>"$work/log" &
broker=$!
until "$holdfast" topic list >/dev/null 2>&1; do sleep 0.2; done

# put writes a record for each KEY=VALUE, and a tombstone for each KEY=.
put() { printf '%s\n' "$@" | "$holdfast" produce prices -f '%k=%v\n' --tombstone -z gzip; }

"$holdfast" topic create prices -c cleanup.policy=compact -c delete.retention.ms=0 >&2
put tea=1 milk=1 rice=1 salt=1
put milk= tea=2
"$holdfast" topic compact prices >&2
sleep 1 # the tombstone goes in the next round
"$holdfast" topic alter prices --set delete.retention.ms=9000000000000 >&2
put rice= oil=1
"$holdfast" topic compact prices >&2
put salt=2
kill -9 "$broker"
wait "$broker" || true
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
