#!/bin/sh
# This made level27.tar.gz, the data directory of one broker at feature level 27 as kill -9 leaves it, and store.tar.gz, its archive.
# The tiered topic orders had the numbers below 9, and was trimmed to offset 2. The offsets below 6 are only in the store.
# The topic has leader.racks, and continuous balancing is on.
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
	--data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" --set log.retention.check.interval.ms=1000 \
	--set "archive.url=$work/store" --set super.users=User:ANONYMOUS 2>"$work/log" &
broker=$!
trap 'kill -9 $broker 2>/dev/null || true' EXIT
sound_point() {
	point=$("$holdfast" archive point | cut -d' ' -f2)
	until "$holdfast" archive list | grep "$point.*sound"; do sleep 1; done
}

until "$holdfast" cluster health; do sleep 1; done
"$holdfast" archive init --yes
"$holdfast" cluster config set balance.continuous.enable=true
"$holdfast" cluster config set archive.settle.ms=1000
"$holdfast" topic create orders -p 1 -c remote.storage.enable=true -c local.retention.ms=1000 -c leader.racks=zone-a
for first in 0 3; do
	seq "$first" $((first + 2)) | "$holdfast" produce orders
	sound_point
done
until "$holdfast" topic describe orders | grep ' none .* 0-5 '; do sleep 1; done
"$holdfast" topic alter orders --set local.retention.ms=-1 --yes
"$holdfast" topic trim orders -p 0 -o 2 --yes
seq 6 8 | "$holdfast" produce orders
"$holdfast" topic describe orders
kill -9 "$broker"
wait
pack() { tar -C "$work/$1" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n >"$2"; }
pack data level27.tar.gz
pack store store.tar.gz
