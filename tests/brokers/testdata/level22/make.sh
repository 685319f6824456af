#!/bin/sh
# This made level22.tar.gz: the data directory of one broker at feature level 22, as kill -9 leaves it. In topic jobs, the share
# group work
#
#	has made a dead letter of offset 0, which was sent back as offset 3,
#	has accepted offset 1, and
#	pauses offset 2 for an hour after one failure.
#
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level22.tar.gz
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
		--set log.retention.ms=-1 --set offsets.topic.num.partitions=1 2>>"$work/log" &
	broker=$!
	trap 'kill -9 $broker 2>/dev/null || true' EXIT
	until hf cluster health; do sleep 1; done
	hf topic create jobs -p 1
	hf topic create dlq.work -p 1 --set errors.deadletterqueue.group.enable=true
	hf group config set work errors.deadletterqueue.topic.name=dlq.work share.delivery.count.limit=2
	seq 0 2 | hf produce jobs
	hf consume jobs --share-group work -n 2 --exec false
	hf consume jobs --share-group work -n 1 --exec true
	hf group config set work share.retry.backoff.ms=3600000
	hf consume jobs --share-group work -n 1 --exec false
	hf group resend work --yes
	hf group describe work
	kill -9 "$broker"
	wait
}
fill >&2
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
