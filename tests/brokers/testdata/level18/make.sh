#!/bin/sh
# This made level18.tar.gz, the data directory of one broker at feature level 18 as kill -9 leaves it. Its share group work has
# a dead letter topic and a member. Of the ten records in jobs, two have expired and three are accepted.
# The binary is of the commit that added this file:
#
#	sh make.sh bin/holdfast EMPTY_DIR
#
# ADDRESS chooses another address than 127.0.0.1:19092.
#
# It is kept to be opened by later versions, not to be made again.
set -eu
holdfast=$1
work=$2
export HOLDFAST_BROKERS="${ADDRESS:-127.0.0.1:19092}"
od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret"
chmod 600 "$work/secret"

"$holdfast" server --node-id 1 --admin-listen none --set "broker.secret.file=$work/secret" --set log.retention.ms=-1 \
	--set offsets.topic.num.partitions=1 --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" 2>"$work/log" &
broker=$!
worker=
trap 'kill -9 $broker $worker 2>/dev/null || true' EXIT

until "$holdfast" cluster health; do sleep 1; done
"$holdfast" topic create jobs idle -p 1
"$holdfast" topic create dlq.work -p 1 --set errors.deadletterqueue.group.enable=true
"$holdfast" group config set work errors.deadletterqueue.topic.name=dlq.work
seq 0 9 | "$holdfast" produce jobs
"$holdfast" consume jobs --share-group work -n 1
"$holdfast" topic trim jobs --offset 3 --yes
"$holdfast" consume jobs --share-group work -n 2
"$holdfast" consume idle --share-group work &
worker=$!
sleep 3
kill -9 "$broker" "$worker"
wait
tar -C "$work/data" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -9n >level18.tar.gz
