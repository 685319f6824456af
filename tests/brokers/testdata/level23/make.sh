#!/bin/sh
# This made level23.tar.gz: the data directory of one broker at feature level 23, as kill -9 leaves it. The level has no records of
# its own. Topic orders has the values 0 to 9.
#
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level23.tar.gz
#
# ADDRESS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
address=${ADDRESS:-127.0.0.1:19092}

hf() { HOLDFAST_BROKERS=$address "$holdfast" "$@"; }

fill() {
	"$holdfast" server --node-id 1 --admin-listen none --data-dir "$work/data" --listeners "PLAINTEXT://$address" \
		--set log.retention.ms=-1 2>>"$work/log" &
	broker=$!
	trap 'kill -9 $broker 2>/dev/null || true' EXIT
	until hf cluster health; do sleep 1; done
	hf topic create orders -p 1
	seq 0 9 | hf produce orders
	kill -9 "$broker"
	wait
}
fill >&2
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
