#!/bin/sh
# This made level25.tar.gz: the data directory of one broker at feature level 25, as kill -9 leaves it. It has
#
#	the topic orders, whose partition 1 was added after the first commit of the group early and before that of late,
#	a floor for topics,
#	an ACL for a subject, and
#	a schema version with inherited metadata.
#
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level25.tar.gz
#
# The directory is kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
address=127.0.0.1:19092
registry=127.0.0.1:18081

hf() { HOLDFAST_BROKERS=$address "$holdfast" "$@"; }
register() { curl -fsS "http://$registry/subjects/json/versions" -d "$1"; }

fill() {
	"$holdfast" server --node-id 1 --admin-listen none --data-dir "$work/data" --listeners "PLAINTEXT://$address" \
		--set log.retention.ms=-1 --set offsets.topic.num.partitions=1 --set "schema.registry.listen=$registry" 2>>"$work/log" &
	broker=$!
	trap 'kill -9 $broker 2>/dev/null || true' EXIT
	until hf cluster health; do sleep 1; done
	hf topic create orders -p 1
	hf group seek early --topic orders --to start --yes
	hf topic add-partitions orders -n 1
	seq 0 9 | hf produce orders -p 1
	hf group seek late --topic orders -p 0 --to start --yes
	hf cluster config set topic.floor.durability=fsync
	hf acl create build --allow write --subject shop/money.proto
	register '{"schemaType":"JSON","schema":"{}","metadata":{"properties":{"owner":"shop"}}}'
	register '{"schemaType":"JSON","schema":"{\"title\":\"second\"}"}'
	kill -9 "$broker"
	wait
}
fill >&2
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
