#!/bin/sh
# This made level17.tar.gz, the data directory of one broker at feature level 17 as kill -9 leaves it, and store.tar.gz, its
# archive of format 1. That has points of the topic orders, a group and a user. The topic copy was restored from one.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR
#
# ADDRESS chooses another address than 127.0.0.1:19092.
#
# They are kept to be opened by later versions, not to be made again.
# level17_test.go of the package says what is in them.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${ADDRESS:-127.0.0.1:19092}"
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"
mkdir "$work/store"

"$holdfast" server --node-id 1 --admin-listen none --set "broker.secret.file=$work/secret" --set log.retention.ms=-1 \
	--set offsets.topic.num.partitions=1 --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" \
	--set "archive.url=$work/store" --set super.users=User:ANONYMOUS 2>"$work/log" &
broker=$!
trap 'kill -9 $broker 2>/dev/null || true' EXIT

until "$holdfast" cluster health; do sleep 1; done
"$holdfast" topic create orders -p 1
seq 0 5 | "$holdfast" produce orders
"$holdfast" archive init --yes
"$holdfast" archive point
"$holdfast" archive restore --topic orders --as copy --yes
seq 6 8 | "$holdfast" produce orders --transaction
"$holdfast" topic trim orders --offset 3 --yes
"$holdfast" group seek billing --topic orders --to 4 --execute
echo secret-secret | "$holdfast" user create alice --password-stdin
"$holdfast" archive point
kill -9 "$broker"
wait
pack() { tar -C "$work/$1" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n >"$2"; }
pack data level17.tar.gz
pack store store.tar.gz
