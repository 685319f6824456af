#!/bin/sh
# This made level14.tar.gz: the data directory of the first of two brokers at feature level 14, as kill -9 leaves it.
# It has copied a back-fill, and was restored in place without a record. The second broker has set that aside: its
# holdfast.kept is in the archive, too.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level14.tar.gz
#
# FIRST and SECOND choose other addresses than 127.0.0.1:19092 and 127.0.0.1:19093.
#
# It is kept to be opened by later versions, not to be made again.
# level14_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
one=${FIRST:-127.0.0.1:19092}
two=${SECOND:-127.0.0.1:19093}
export HOLDFAST_BROKERS="$one"
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"

# server runs broker $1 at the address $2.
server() {
	exec "$holdfast" server --node-id "$1" --data-dir "$work/data$1" --listeners "PLAINTEXT://$2" --admin-listen none \
		--set "broker.secret.file=$work/secret" --set log.retention.ms=-1 --set broker.session.timeout.ms=20000 \
		--bootstrap "$one,$two" 2>>"$work/log"
}
start() {
	server 1 "$one" &
	first=$!
	server 2 "$two" &
	second=$!
	until "$holdfast" cluster health >&2; do sleep 1; done
}
crash() {
	kill -STOP "$first" "$second"
	kill -9 "$first" "$second"
	wait
}
trap 'kill -9 ${first:-} ${second:-} 2>/dev/null || true' EXIT

start
"$holdfast" topic create orders -p 1 -r 1 >&2
"$holdfast" topic move orders --to 2 --yes --wait 1m >&2
printf '{"value":"%d","timestamp":1600000000000}\n' 0 1 2 | "$holdfast" produce orders -f jsonl
sleep 11
"$holdfast" topic move orders --to 1,2 --yes --wait 1m >&2
"$holdfast" topic elect orders --yes >&2
sleep 2
kill -STOP "$first"
cp -a "$work/data1" "$work/snapshot"
kill -CONT "$first"
echo 3 | "$holdfast" produce orders
crash
cp -a "$work/snapshot/." "$work/data1"
start
until "$holdfast" loss list | grep tail-set-aside >&2; do sleep 1; done
"$holdfast" topic alter orders -r 1 --yes >&2
sleep 2
crash
tar -C "$work/data1" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . -C "$work/data2" ./holdfast.kept | gzip -9n
