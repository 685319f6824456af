package compat

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops"
)

// kafkaRequests maps each client API key to its name and its newest version in the emulated Kafka release,
// kafkaVersion.
var kafkaRequests = map[int16]struct {
	name   string
	newest int16
}{
	0: {"Produce", 13}, 1: {"Fetch", 18}, 2: {"ListOffsets", 11}, 3: {"Metadata", 13}, 8: {"OffsetCommit", 10},
	9: {"OffsetFetch", 10}, 10: {"FindCoordinator", 6}, 11: {"JoinGroup", 9}, 12: {"Heartbeat", 4}, 13: {"LeaveGroup", 5},
	14: {"SyncGroup", 5}, 15: {"DescribeGroups", 6}, 16: {"ListGroups", 5}, 17: {"SaslHandshake", 1}, 18: {"ApiVersions", 5},
	19: {"CreateTopics", 7}, 20: {"DeleteTopics", 6}, 21: {"DeleteRecords", 2}, 22: {"InitProducerId", 6},
	23: {"OffsetForLeaderEpoch", 4}, 24: {"AddPartitionsToTxn", 5}, 25: {"AddOffsetsToTxn", 4}, 26: {"EndTxn", 5},
	27: {"WriteTxnMarkers", 2}, 28: {"TxnOffsetCommit", 6}, 29: {"DescribeAcls", 3}, 30: {"CreateAcls", 3}, 31: {"DeleteAcls", 3},
	32: {"DescribeConfigs", 4}, 33: {"AlterConfigs", 2}, 34: {"AlterReplicaLogDirs", 2}, 35: {"DescribeLogDirs", 5},
	36: {"SaslAuthenticate", 2}, 37: {"CreatePartitions", 3}, 38: {"CreateDelegationToken", 3}, 39: {"RenewDelegationToken", 2},
	40: {"ExpireDelegationToken", 2}, 41: {"DescribeDelegationToken", 3}, 42: {"DeleteGroups", 3}, 43: {"ElectLeaders", 2},
	44: {"IncrementalAlterConfigs", 1}, 45: {"AlterPartitionReassignments", 1}, 46: {"ListPartitionReassignments", 0},
	47: {"OffsetDelete", 0}, 48: {"DescribeClientQuotas", 1}, 49: {"AlterClientQuotas", 1}, 50: {"DescribeUserScramCredentials", 0},
	51: {"AlterUserScramCredentials", 0}, 55: {"DescribeQuorum", 2}, 57: {"UpdateFeatures", 2}, 60: {"DescribeCluster", 2},
	61: {"DescribeProducers", 0}, 64: {"UnregisterBroker", 0}, 65: {"DescribeTransactions", 0}, 66: {"ListTransactions", 2},
	68: {"ConsumerGroupHeartbeat", 1}, 69: {"ConsumerGroupDescribe", 1}, 71: {"GetTelemetrySubscriptions", 0},
	72: {"PushTelemetry", 0}, 74: {"ListConfigResources", 1}, 75: {"DescribeTopicPartitions", 0}, 76: {"ShareGroupHeartbeat", 1},
	77: {"ShareGroupDescribe", 1}, 78: {"ShareFetch", 2}, 79: {"ShareAcknowledge", 2}, 80: {"AddRaftVoter", 1},
	81: {"RemoveRaftVoter", 0}, 83: {"InitializeShareGroupState", 0}, 84: {"ReadShareGroupState", 0},
	85: {"WriteShareGroupState", 1}, 86: {"DeleteShareGroupState", 0}, 87: {"ReadShareGroupStateSummary", 1},
	88: {"StreamsGroupHeartbeat", 1}, 89: {"StreamsGroupDescribe", 1}, 90: {"DescribeShareGroupOffsets", 1},
	91: {"AlterShareGroupOffsets", 0}, 92: {"DeleteShareGroupOffsets", 0}, 93: {"StreamsGroupTopologyDescriptionUpdate", 0},
	94: {"UnregisterController", 0},
}

// apiVersions implements kafka-broker-api-versions. Like Kafka's tool, it tries each bootstrap address once and
// does not wait for a broker to start.
func (t *tool) apiVersions(ctx context.Context, args []string) error {
	line, err := t.parse(options.Spec{"bootstrap-server": options.One, "command-config": options.One}, args)
	if err != nil {
		return err
	}
	if err := line.Require("bootstrap-server"); err != nil {
		return err
	}
	s, err := t.admin(line)
	if err != nil {
		return err
	}
	defer s.close()
	var m *kmsg.MetadataResponse
	for _, seed := range s.client.SeedBrokers() {
		ctx, cancel := context.WithTimeout(ctx, s.config.RequestTimeout)
		m, err = metadata(ctx, seed, noTopics)
		cancel()
		if err == nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("request METADATA failed on brokers %s: %w", s.config.Target(), withException(err))
	}
	for _, b := range m.Brokers {
		broker := fmt.Sprintf("%s (id: %d rack: %s isFenced: false)", ops.Address(b.Host, b.Port), b.NodeID, orNull(b.Rack))
		if err := t.print("%s -> %s\n", broker, s.versionsOf(ctx, b.NodeID)); err != nil {
			return err
		}
	}
	return nil
}

// versionsOf returns one broker's API versions as text, or an error text. An error does not fail the command, so
// that a health check in a container passes even if the broker advertises an address that only the host can reach.
func (s *session) versionsOf(ctx context.Context, id int32) string {
	ctx, cancel := context.WithTimeout(ctx, ops.DialTimeout)
	defer cancel()
	q := kmsg.NewPtrApiVersionsRequest()
	// Use the Java client's name, because brokers decide by client name whether to offer the telemetry APIs.
	q.ClientSoftwareName, q.ClientSoftwareVersion = "apache-kafka-java", kafkaVersion
	answer, err := q.RequestWith(ctx, cancelableRequestor{s.client.Broker(int(id))})
	if err == nil {
		err = errorForCode(answer.ErrorCode, nil)
	}
	if err != nil {
		return "ERROR: " + err.Error()
	}
	lines := map[int16]string{}
	for key, known := range kafkaRequests {
		lines[key] = fmt.Sprintf("%s(%d): UNSUPPORTED", known.name, key)
	}
	for _, offered := range answer.ApiKeys {
		lines[offered.ApiKey] = versionLine(offered)
	}
	var sorted []string
	for _, key := range slices.Sorted(maps.Keys(lines)) {
		sorted = append(sorted, lines[key])
	}
	return "(\n\t" + strings.Join(sorted, ",\n\t") + "\n)"
}

func versionLine(offered kmsg.ApiVersionsResponseApiKey) string {
	versions := fmt.Sprint(offered.MinVersion)
	if offered.MaxVersion != offered.MinVersion {
		versions += fmt.Sprint(" to ", offered.MaxVersion)
	}
	known, ok := kafkaRequests[offered.ApiKey]
	if !ok {
		return fmt.Sprintf("UNKNOWN(%d): %s", offered.ApiKey, versions)
	}
	return fmt.Sprintf("%s(%d): %s [usable: %d]", known.name, offered.ApiKey, versions, min(known.newest, offered.MaxVersion))
}
