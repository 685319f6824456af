#!/bin/sh
# This made level20.tar.gz, the data directory of one broker at feature level 20 as kill -9 leaves it, and store.tar.gz, its archive.
# The topic orders has the numbers below 9 in three chunks. The second chunk was altered, and has been replaced. So of the last
# four points, the first and the last are sound, and the two in between are damaged.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR
#
# ADDRESS chooses another address than 127.0.0.1:19092.
#
# They are kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${ADDRESS:-127.0.0.1:19092}"
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"
mkdir "$work/store"

"$holdfast" server --node-id 1 --admin-listen none --set "broker.secret.file=$work/secret" --set log.retention.ms=-1 \
	--data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" \
	--set "archive.url=$work/store" --set super.users=User:ANONYMOUS 2>"$work/log" &
broker=$!
trap 'kill -9 $broker 2>/dev/null || true' EXIT
sound_point() {
	point=$("$holdfast" archive point | cut -d' ' -f2)
	until "$holdfast" archive list | grep "$point.*sound"; do sleep 1; done
}

until "$holdfast" cluster health; do sleep 1; done
"$holdfast" topic create orders -p 1
"$holdfast" archive init --yes
sound_point
for first in 0 3 6; do
	seq "$first" $((first + 2)) | "$holdfast" produce orders
	sound_point
done
printf XXXX | dd of="$(echo "$work"/store/*/*/0/1000000000002-*.chunk)" bs=1 seek=65 conv=notrunc
"$holdfast" archive verify && exit 1
sound_point
"$holdfast" archive list
kill -9 "$broker"
wait
pack() { tar -C "$work/$1" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n >"$2"; }
pack data level20.tar.gz
pack store store.tar.gz
