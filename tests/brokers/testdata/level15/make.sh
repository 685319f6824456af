#!/bin/sh
# This made level15.tar.gz: the data directory of one broker at feature level 15, as kill -9 leaves it.
# The topic orders names the group billing in retention.groups, and the group reports has a gap from a trim.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level15.tar.gz
#
# ADDRESS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
# level15_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${ADDRESS:-127.0.0.1:19092}"
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"

"$holdfast" server --node-id 1 --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" --admin-listen none \
	--set "broker.secret.file=$work/secret" --set log.retention.ms=-1 --set offsets.topic.num.partitions=1 2>>"$work/log" &
broker=$!
trap 'kill -9 $broker 2>/dev/null || true' EXIT
until "$holdfast" cluster health >&2; do sleep 1; done

"$holdfast" topic create orders -p 1 -c retention.groups=billing >&2
seq 0 5 | "$holdfast" produce orders
"$holdfast" group seek billing --topic orders --to 4 --execute >&2
"$holdfast" group seek reports --topic orders --to 1 --execute >&2
"$holdfast" topic trim orders --offset 3 --yes >&2
until "$holdfast" group describe reports | grep 'has missed' >&2; do sleep 1; done
"$holdfast" group seek reports --to end --execute >&2
kill -9 "$broker"
wait
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
