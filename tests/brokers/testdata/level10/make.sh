#!/bin/sh
# This made level10.tar.gz: the data directory of one broker at feature level 10, as kill -9 leaves
# it, with committed, aborted and open transactions, pending offsets and a group of the consumer
# protocol. It needs Python's confluent-kafka. The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level10.tar.gz
#
# HOLDFAST_BROKERS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
# level10_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${HOLDFAST_BROKERS:-127.0.0.1:19092}"

start() {
	"$holdfast" server --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" --admin-listen none \
		--set log.retention.ms=-1 --set offsets.topic.num.partitions=1 --set transaction.state.log.num.partitions=1 \
		2>>"$work/log" &
	broker=$!
	until "$holdfast" topic list >/dev/null 2>&1; do sleep 0.2; done
}

stop() {
	kill "$1" "$broker"
	wait "$broker" || true
}
trap 'kill -9 "$broker" 2>/dev/null || true' EXIT

# client runs Python with a producer of transaction version 1 that has the transactional id $1.
# It ends without a goodbye.
client() {
	python3 - "$1" <<END >&2
import os, sys
from confluent_kafka import Consumer, Producer, TopicPartition
brokers = {"bootstrap.servers": os.environ["HOLDFAST_BROKERS"]}
p = Producer({**brokers, "transactional.id": sys.argv[1], "transaction.timeout.ms": 900000})
p.init_transactions()
def begin(value):
    p.begin_transaction()
    p.produce("orders", value)
    p.flush()
$2
os._exit(0)
END
}

start
"$holdfast" topic create orders -p 1 --set segment.ms=5000 >&2
echo one | "$holdfast" produce orders --transaction # version 2
client billing '
begin("aborted")
p.abort_transaction()
begin("two")
p.commit_transaction()
begin("aborted later")'
sleep 6 # the marker of that one goes into the next segment
client billing ''
"$holdfast" topic alter orders --set segment.ms=604800000 >&2
stop -TERM

start
client copier '
c = Consumer({**brokers, "group.id": "readers", "group.protocol": "consumer", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
c.subscribe(["orders"])
while c.poll(1) is None:
    pass
c.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
begin("open")
p.send_offsets_to_transaction([TopicPartition("orders", 0, 5)], c.consumer_group_metadata())'
stop -KILL
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
