package healthcheck

import (
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// UnloadedGroups reports the partitions of __consumer_offsets that the group coordinator has not loaded, so that
// their groups cannot join or commit.
func UnloadedGroups(partitions []kafka.PartitionIndex) (c finding.Finding) {
	if len(partitions) > 0 {
		c = finding.GroupsUnloaded.New(partitionMessage(kafka.OffsetsTopic, partitions,
			"its groups are not loaded, so they cannot join or commit; "+
				"if this stays, the broker's log says why"))
	}
	return c
}

// OffsetsTopicCreatable warns if __consumer_offsets, which does not exist yet, cannot be created because its
// replication factor `factor` exceeds the number of brokers.
func OffsetsTopicCreatable(factor, brokers int) (c finding.Finding) {
	if factor > brokers {
		c = finding.OffsetsTopicUncreatable.Newf(
			"no consumer group can work: offsets.topic.replication.factor, or else default.replication.factor, "+
				"is %d, and the cluster has %s; start more, or remove the setting", factor, units.Plural(brokers, "broker"))
	}
	return c
}

// GroupMemory checks the group coordinator's memory use for the kind of state named by `what`: `held` bytes out of
// at most `most`. Requests are refused before the last byte is used, so less than 1/64 free (16 MiB of 1 GiB)
// counts as full.
func GroupMemory(what string, held, most int64) (c finding.Finding) {
	const fix = "delete groups that nobody uses (`holdfast group list`)"
	switch free := most - held; {
	case free < most/64:
		c = finding.GroupMemory.Newf("full: %s take %d of %d MiB, so new ones are refused; %s", what, held>>20, most>>20,
			fix).As(finding.Problem)
	case free < most/8:
		c = finding.GroupMemory.Newf("%s take %d of %d MiB, and new ones are refused at the limit; %s", what, held>>20, most>>20, fix)
	}
	return c
}

// TokenKeys checks the keys with which a listener verifies OAUTHBEARER tokens. `known` is the number of loaded
// keys, and `failing` is true if the last attempt to fetch them failed. The message contains no address, because
// anyone can read it at /readyz.
func TokenKeys(listener string, known int, failing bool) (c finding.Finding) {
	const fix = "check sasl.oauthbearer.jwks.endpoint.url and the provider; the broker's log has the error"
	switch {
	case known == 0 && !failing:
		c = finding.TokenKeys.Newf("listener %s has no keys yet, so nobody can log in with OAUTHBEARER", listener).As(finding.NotReady)
	case known == 0:
		c = finding.TokenKeys.Newf("listener %s cannot read its keys, so nobody can log in with OAUTHBEARER: %s", listener,
			fix).As(finding.NotReady)
	case failing:
		c = finding.TokenKeys.Newf("listener %s cannot read its keys; those that it knows count until a restart: %s", listener, fix)
	}
	return c
}

// Alone warns that a broker forms a single-node cluster, although the listed `settings` suggest that it was meant
// to join other brokers.
func Alone(settings []string) (c finding.Finding) {
	if len(settings) > 0 {
		keys := strings.Join(settings, ", ")
		c = finding.NoBootstrap.Newf("this broker is a cluster of its own, although its settings (%s) suggest other brokers. Brokers "+
			"find each other only by bootstrap=HOST:PORT,HOST:PORT,...: set it on each, and start all but one on an empty "+
			"directory. They also need %s. If this broker is meant to be alone, remove %s", keys, config.SecretAdvice, keys)
	}
	return c
}

// CannotRejoin warns of a broker whose bootstrap setting names only itself, unless it is its cluster's only member.
// `members` has the addresses of all brokers, and `waits` is the broker's bootstrap.wait.if.alone.
func CannotRejoin(members []string, waits bool) finding.Finding {
	if len(members) < 2 {
		return finding.Finding{}
	}
	effect := "create a second, empty cluster"
	if waits {
		effect = "not find its cluster"
	}
	return finding.BootstrapOnlySelf.Newf("this broker was started with only its own address in bootstrap, so with an empty disk "+
		"it would %s. Set bootstrap=%s, and restart it", effect, strings.Join(members, ","))
}
