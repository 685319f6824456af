#!/bin/sh
# This made level21.tar.gz: the data directory of one broker at feature level 21, as kill -9 leaves it. Of its link old,
#
#	orders is a standby's mirror that keeps the unchecked offsets 0 to 2, and has skipped 3 and 4,
#	late is promoted, has saved the source's offset 3, and lacks its offset 4,
#	returned has gone back to the source with one record, and
#	taken is left out, because a topic here has that name.
#
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level21.tar.gz
#
# ADDRESS and SOURCE choose other addresses than 127.0.0.1:19092 and 127.0.0.1:19192.
#
# It is kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
here=${ADDRESS:-127.0.0.1:19092}
there=${SOURCE:-127.0.0.1:19192}
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"

serve() {
	exec "$holdfast" server --node-id 1 --admin-listen none --set "broker.secret.file=$work/secret" --set log.retention.ms=-1 \
		--set offsets.topic.num.partitions=1 --set super.users=User:ANONYMOUS "$@" 2>>"$work/log"
}
new() { HOLDFAST_BROKERS=$here "$holdfast" "$@"; }
old() { HOLDFAST_BROKERS=$there "$holdfast" "$@"; }
start() {
	serve --data-dir "$work/data" --listeners "PLAINTEXT://$here" --set "mirror.link.old.bootstrap.servers=$there" &
	broker=$!
	until new cluster health; do sleep 1; done
}

fill() {
	serve --data-dir "$work/source" --listeners "PLAINTEXT://$there" &
	source=$!
	trap 'kill -9 $broker $source 2>/dev/null || true' EXIT
	start
	until old cluster health; do sleep 1; done
	for topic in orders late returned taken; do
		old topic create $topic -p 1
		seq 0 2 | old produce $topic
	done
	new topic create taken -p 1
	new mirror create old --topics orders,late,returned --yes
	new mirror promote old --topics late,returned --idle 1s --yes
	echo 3 | new produce returned
	new mirror move-back old --topics returned --source-brokers "$there" --yes
	echo 3 | old produce late
	new mirror save old --yes
	echo 4 | old produce late
	new consume orders -n 3
	kill "$broker"
	wait "$broker"
	seq 3 5 | old produce orders
	old topic trim orders --offset 5 --yes
	start
	new mirror standby old --topics orders,taken --yes || true # it refuses taken
	until new mirror status old | grep name-taken && new mirror losses old | grep 'late  *open'; do sleep 1; done
	sleep 12
	new mirror losses old
	kill -9 "$broker" "$source"
	wait
}
fill >&2
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
