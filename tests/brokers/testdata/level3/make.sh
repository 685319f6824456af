#!/bin/sh
# This made level3.tar.gz: the data directory of one broker, as kill -9 and then a
# power cut leave it. The binary is of commit 187405b, the last build before metadata
# feature level 4:
#
#	git worktree add OLD 187405b
#	(cd OLD && CGO_ENABLED=0 go build -o holdfast ./cmd/holdfast)
#	sh make.sh OLD/holdfast EMPTY_DIR > level3.tar.gz
#
# HOLDFAST_BROKERS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
# level3_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${HOLDFAST_BROKERS:-127.0.0.1:19092}"

start() {
	"$holdfast" server --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" --admin-listen none \
		--set offsets.topic.num.partitions=2 --set offsets.topic.segment.bytes=1048576 2>>"$work/log" &
	broker=$!
	until "$holdfast" topic list >/dev/null 2>&1; do sleep 0.2; done
}

# lines FROM TO writes "order FROM" to "order TO", filled up to 100 bytes.
lines() { seq "$1" "$2" | awk '{ printf "order %-94d\n", $1 }'; }

start
"$holdfast" topic create orders -p 1 -c segment.bytes=16384 >&2
"$holdfast" topic create customers -p 2 >&2
"$holdfast" topic create cached -p 1 -c durability=page-cache >&2
"$holdfast" topic create again -p 1 >&2
"$holdfast" topic alter customers --set retention.ms=86400000 >&2
for from in 0 50 100 150 200 250 300 350; do
	lines $from $((from + 49)) | "$holdfast" produce orders
done
for partition in 0 1; do
	seq 0 49 | sed 's/.*/key-& customer &/' |
		"$holdfast" produce customers -p $partition -f '%k %v\n' -H source:import -H "partition:$partition" -z gzip
done
seq 0 9 | "$holdfast" produce cached
echo 'of the first topic' | "$holdfast" produce again
"$holdfast" consume orders --group billing -n 120 -f '%o\n' >"$work/read"
"$holdfast" topic delete again --yes >&2
"$holdfast" topic create again -p 1 >&2
echo 'of the second topic' | "$holdfast" produce again
kill "$broker" # in order, so that the next start begins with a journal of its own
wait "$broker"

start
"$holdfast" consume orders --group billing -n 30 -f '%o\n' >>"$work/read"
last=$(ls "$work"/data/orders-0/*.log | tail -n 1)
synced=$(stat -c %s "$last")
lines 400 419 | "$holdfast" produce orders
[ "$last" = "$(ls "$work"/data/orders-0/*.log | tail -n 1)" ]
kill -9 "$broker"
wait "$broker" || true
# The power cut: the last 20 records had not left the page cache for their segment.
# They are in the journal only.
[ "$(stat -c %s "$last")" -gt "$synced" ]
truncate -s "$synced" "$last"
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
