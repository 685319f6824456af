#!/bin/sh
# Writes the sample of a release into the directory VERSION beside this script:
#
#	sh tests/brokers/testdata/releases/make.sh bin/holdfast    # from the root of the repository
#
# data.tar.gz is the data directory of one broker as kill -9 leaves it, and store.tar.gz is its object store.
# Add the version to tests/brokers/releases_test.go. Never rewrite the sample of a version that users have.
#
# ADDRESS chooses another address than 127.0.0.1:19092.
set -eu
holdfast=$1
version=$("$holdfast" version)
sample=$(dirname "$0")/$(echo "$version" | cut -d' ' -f2)
work=$(mktemp -d)
broker=
producer=
trap 'kill -9 $broker $producer 2>/dev/null || true; wait; rm -r "$work"' EXIT
trap 'exit 1' INT TERM
go test -c -o "$work/clients" "./$(dirname "$0")"
export HOME="$work" HOLDFAST_BROKERS="${ADDRESS:-127.0.0.1:19092}"

# await PATTERN COMMAND... repeats the command until its output matches.
await() {
	pattern=$1
	shift
	for _ in $(seq 60); do
		if "$@" 2>&1 | grep -- "$pattern"; then return; fi
		sleep 1
	done
	echo "'$*' did not print '$pattern' within a minute. The broker's log ends with:" >&2
	tail "$work/log" >&2
	exit 1
}

start() {
	"$holdfast" server --node-id 1 --admin-listen none --data-dir "$work/data" --listeners "PLAINTEXT://$HOLDFAST_BROKERS" \
		--set "broker.secret.file=$work/secret" --set super.users=User:ANONYMOUS \
		--set "archive.url=$work/store" --set archive.settle.ms=1000 \
		--set log.retention.ms=-1 --set log.retention.check.interval.ms=1000 \
		--set offsets.topic.num.partitions=1 --set transaction.state.log.num.partitions=1 2>>"$work/log" &
	broker=$!
	await '^healthy' "$holdfast" cluster health
}

# leave_open VALUE writes a record in a transaction, and kills the producer before it commits.
leave_open() {
	mkfifo "$work/$1"
	"$holdfast" produce payments --transaction --transactional-id payer --transaction-timeout 15m <"$work/$1" &
	producer=$!
	exec 3>"$work/$1"
	echo "$1" >&3
	await "^$1\$" "$holdfast" consume payments -o :end -f '%v\n'
	kill -9 "$producer"
	wait "$producer" || true
	producer=
}

(umask 077 && od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret")
mkdir "$work/store"
start
"$holdfast" archive init --yes

echo '"long"' >"$work/schema"
"$holdfast" schema register amounts-value "$work/schema" --type avro

"$holdfast" topic create orders jobs payments -p 1
seq 0 9 | "$holdfast" produce orders
"$holdfast" consume orders --group billing -n 2 -f '%v\n'
seq 0 9 | "$holdfast" produce jobs
"$holdfast" consume jobs --share-group work -n 3 -f '%v\n'

# The next producer with the same transactional id aborts the first transaction.
leave_open aborted
echo committed | "$holdfast" produce payments --transaction --transactional-id payer

# Offsets 0 to 5 of events end up only in the store, and 6 to 8 stay on the disk.
"$holdfast" topic create events -p 1 -c remote.storage.enable=true -c local.retention.ms=1000
seq 0 5 | "$holdfast" produce events
"$holdfast" archive point
await ' none .* 0-5 ' "$holdfast" topic describe events
"$holdfast" topic alter events --set local.retention.ms=-1 --yes
seq 6 8 | "$holdfast" produce events

# The topic amounts demands schema ids.
"$holdfast" topic create amounts -p 1 -c confluent.value.schema.validation=true
echo 7 | "$holdfast" produce amounts --encode

# Only a removed setting keeps the records of audit. A removal that is not confirmed stays in force.
"$holdfast" topic create audit -p 1 -c retention.ms=1000 -c retention.groups=auditors
seq 0 2 | "$holdfast" produce audit
sleep 2
"$holdfast" topic alter audit --delete retention.groups </dev/null

# The erasure stores a cut-off, and the new upload says how far it is compacted. The first restore point keeps the old value.
"$holdfast" topic create customers -p 1 -c cleanup.policy=compact
printf 'a old\na new\nb last\n' | "$holdfast" produce customers -f '%k %v\n'
"$holdfast" archive point
"$holdfast" topic erase customers || [ $? = 10 ]
"$holdfast" archive point

# The controller marks a deleted topic that never had a record as empty. No command shows that mark, so a fixed wait follows.
"$holdfast" topic create unused -p 1
"$holdfast" topic delete unused --yes
sleep 30

# A clean shutdown writes all of the above to the segments.
kill "$broker"
wait "$broker"
start
"$holdfast" consume orders --group billing -n 2 -f '%v\n'
leave_open open

# A client asks for a deleted topic that was just written to.
"$holdfast" topic create prices -p 1
echo 5 | "$holdfast" produce prices
"$holdfast" topic delete prices --yes
"$work/clients" -test.run AskForDeletedTopic
await prices "$holdfast" cluster health

"$holdfast" group config set words streams.num.standby.replicas=1
"$work/clients" -test.run StreamsMember

# The kill comes while this small batch is only in the journal.
seq 10 19 | "$holdfast" produce orders
kill -9 "$broker"
wait
broker=

if grep -rlF "$work" "$work/data" "$work/store"; then
	echo "No sample was written, because these files contain a path of this machine." >&2
	exit 1
fi
mkdir -p "$sample"
for part in data store; do
	tar -C "$work/$part" --format=ustar --sort=name --owner=0 --group=0 --numeric-owner -cf "$work/$part.tar" .
	gzip -9n <"$work/$part.tar" >"$sample/$part.tar.gz"
done
echo "wrote $sample"
