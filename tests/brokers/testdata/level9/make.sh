#!/bin/sh
# This made level9.tar.gz: the data directory of one broker at feature level 9, with stored defaults
# and a loss ledger, as kill -9 leaves it. The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR > level9.tar.gz
#
# HOLDFAST_BROKERS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
# level9_test.go of the package says what is in it.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${HOLDFAST_BROKERS:-127.0.0.1:19092}"

start() {
	"$holdfast" server --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" --admin-listen none \
		--set log.retention.ms=-1 2>>"$work/log" &
	broker=$!
	until "$holdfast" topic list >/dev/null 2>&1; do sleep 0.2; done
}

stop() {
	kill "$1" "$broker"
	wait "$broker" || true
}
trap 'kill -9 "$broker" 2>/dev/null || true' EXIT

# lose has the stopped broker remember a high watermark of $2 for the log that ends at $1.
lose() {
	python3 - "$work/data/holdfast.points" "$1" "$2" <<'END'
import re, sys
name, end, high = sys.argv[1:]
text = re.sub(rf"(?m) {end} \d+$", f" {end} {high}", open(name).read().split("checksum=")[0])
crc = 0xFFFFFFFF
for byte in text.encode():
    crc ^= byte
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
open(name, "w").write(f"{text}checksum={crc ^ 0xFFFFFFFF:08x}\n")
END
}

start
"$holdfast" topic create orders burnt scratch -p 1 >&2
seq 0 2 | "$holdfast" produce orders
seq 0 6 | "$holdfast" produce burnt
"$holdfast" topic delete scratch --yes >&2
"$holdfast" topic alter burnt --set retention.bytes=1000000 --yes >&2
stop -TERM
lose 3 9
rm -r "$work/data/burnt-0"

start
"$holdfast" loss accept --all --reason replayed >&2
"$holdfast" topic recover burnt -p 0 --reason 'rm on the wrong disk' --execute >&2
seq 3 4 | "$holdfast" produce orders
stop -TERM
lose 5 6

start
echo 5 | "$holdfast" produce orders
"$holdfast" loss list -O wide >&2
stop -KILL
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n
