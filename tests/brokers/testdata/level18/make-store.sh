#!/bin/sh
# This made store.tar.gz, an archive that nobody has read back. The binary is of commit cd066f16:
#
#	sh make-store.sh bin/holdfast EMPTY_DIR
#
# ADDRESS chooses another address than 127.0.0.1:19092. The file is kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${ADDRESS:-127.0.0.1:19092}"
mkdir "$work/store"

"$holdfast" server --node-id 1 --admin-listen none --set log.retention.ms=-1 --data-dir "$work/data" \
	--listeners "PLAINTEXT://$HOLDFAST_BROKERS" --set "archive.url=$work/store" --set super.users=User:ANONYMOUS 2>"$work/log" &
broker=$!
trap 'kill -9 $broker 2>/dev/null || true' EXIT

until "$holdfast" cluster health; do sleep 1; done
"$holdfast" topic create orders gone -p 1
"$holdfast" archive init --yes
for n in $(seq 0 69); do # 64 chunks fill a page
	echo "$n" | "$holdfast" produce orders
	"$holdfast" archive point
done
seq 0 8 | "$holdfast" produce gone --transaction -z zstd
"$holdfast" topic delete gone --yes
"$holdfast" topic trim orders --offset 3 --yes
"$holdfast" group seek billing --topic orders --to 40 --execute
"$holdfast" archive point
tar -C "$work/store" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n >store.tar.gz
