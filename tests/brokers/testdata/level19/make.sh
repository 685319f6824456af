#!/bin/sh
# This made level19.tar.gz, the data directory of one broker at feature level 19 as kill -9 leaves it. The cluster was recovered with
# 4 of the 8 records in orders, which has got 6 more. The offset of the group away has gone back from 8 to 4, and the group carried has
# a gap from 4 to 9. The group moved has a member, and has left the topic old.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR
#
# ADDRESS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${ADDRESS:-127.0.0.1:19092}"
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"

start() {
	"$holdfast" server --node-id 1 --admin-listen none --set "broker.secret.file=$work/secret" --set log.retention.ms=-1 \
		--set offsets.topic.num.partitions=1 --set offsets.retention.minutes=120 --set offsets.retention.check.interval.ms=1000 \
		--data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" 2>>"$work/log" &
	broker=$!
	until "$holdfast" topic list; do sleep 1; done
}
stop() {
	kill "$broker"
	wait "$broker"
}
broker=
member=
trap 'kill -9 $broker $member 2>/dev/null || true' EXIT

start
"$holdfast" topic create orders old new -p 1
seq 0 3 | "$holdfast" produce orders
"$holdfast" group seek away --topic orders --to 4 --execute
stop
cp -Rp "$work/data" "$work/backup"

start
seq 100 103 | "$holdfast" produce orders
"$holdfast" group seek away --topic orders --to 8 --execute
"$holdfast" group seek carried --topic orders --to 8 --execute
stop

# On a single broker `topic recover` gives no offset twice. So this makes a survivor whose groups are ahead of its records.
mv "$work/data" "$work/lost"
mv "$work/backup" "$work/data"
rm -r "$work/data/__consumer_offsets-0"
mv "$work/lost/__consumer_offsets-0" "$work/data"
"$holdfast" cluster recover "$work/data" --as-copy --yes

start
"$holdfast" cluster config set --delete deletion.paused --yes
seq 4 9 | "$holdfast" produce orders
until grep 'goes back.*carried' "$work/log"; do sleep 1; done
"$holdfast" group seek carried --topic orders --to 10 --execute
"$holdfast" group describe carried | grep offsets-reused

"$holdfast" group seek moved --topic old --to 0 --execute
"$holdfast" group seek moved --topic new --to 0 --execute
"$holdfast" consume new -g moved &
member=$!
until "$holdfast" group describe moved | grep Stable; do sleep 1; done
sleep 3
kill -9 "$broker" "$member"
wait
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n >level19.tar.gz
