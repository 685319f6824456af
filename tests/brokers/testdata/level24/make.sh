#!/bin/sh
# This made level24.tar.gz: the data directory of one broker at feature level 24, as kill -9 leaves it. It has a schema of each
# format, a reference, a soft-deleted version, settings, and an erased id.
#
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level24.tar.gz
#
# With a binary of level 23 and a third argument it made taken.tar.gz, where a client's topic __schemas has the values 0 to 9.
#
# They are kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
taken=${3:-}
address=127.0.0.1:19092
registry=127.0.0.1:18081

hf() { HOLDFAST_BROKERS=$address "$holdfast" "$@"; }
ask() { curl -fsS -X "$1" "http://$registry$2" -d "${3:-}"; }

schemas() {
	ask POST /subjects/money/versions '{"schema":"{\"type\":\"fixed\",\"name\":\"Money\",\"size\":8}"}'
	ask POST /subjects/orders/versions '{"schema":"[\"null\",\"Money\"]","references":[{"name":"Money","subject":"money","version":1}]}'
	ask POST /subjects/proto/versions '{"schemaType":"PROTOBUF","schema":"syntax = \"proto3\"; message M { int32 a = 1; }"}'
	ask POST /subjects/json/versions '{"schemaType":"JSON","schema":"{}","metadata":{"properties":{"owner":"shop"}}}'
	ask DELETE /subjects/json
	ask PUT /config/orders '{"compatibility":"FULL"}'
	ask PUT /mode/gone '{"mode":"IMPORT"}'
	ask POST /subjects/gone/versions '{"schema":"\"int\"","id":41}'
	ask DELETE /subjects/gone
	ask DELETE '/subjects/gone?permanent=true'
	ask DELETE '/holdfast/ids/41?reason=test'
}

fill() {
	listen=schema.registry.listen=$registry
	[ -z "$taken" ] || listen=log.retention.ms=-1
	"$holdfast" server --node-id 1 --admin-listen none --data-dir "$work/data" --listeners "PLAINTEXT://$address" \
		--set "$listen" 2>>"$work/log" &
	broker=$!
	trap 'kill -9 $broker 2>/dev/null || true' EXIT
	until hf cluster health; do sleep 1; done
	if [ -z "$taken" ]; then
		schemas
	else
		hf topic create __schemas -p 1
		seq 0 9 | hf produce __schemas
	fi
	kill -9 "$broker"
	wait
}
fill >&2
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
