package errorcodes_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
)

// script is one round of a probe's requests.
type script func(*probe)

// The two forms in which a request names the partition orders-0.
const (
	byNumber = `'Topics': [{'Topic': 'orders', 'Partitions': [0]}]`
	byStruct = `'Topics': [{'Topic': 'orders', 'Partitions': [{'CurrentLeaderEpoch': -1, 'LeaderEpoch': -1}]}]`
)

// request builds a request from the fields of a JSON object with single quotes.
func request(key kmsg.Key, version int16, fields ...string) kmsg.Request {
	q := key.Request()
	if err := json.Unmarshal([]byte("{"+strings.ReplaceAll(strings.Join(fields, ","), "'", `"`)+"}"), q); err != nil {
		panic(fmt.Sprintf("%s: %v", key.Name(), err))
	}
	q.SetVersion(version)
	return q
}

// scripts returns the scripts of one broker's probes.
func scripts() []script {
	const topicConfig = `'Resources': [{'ResourceType': 'TOPIC', 'ResourceName': 'other'}]`
	const acl = `[{'ResourceType': 'TOPIC', 'ResourceName': 'other', 'ResourcePatternType': 'LITERAL', 'Principal': 'User:a',
		'Host': '*', 'Operation': 'READ', 'PermissionType': 'ALLOW'}]`
	const other = `'Topics': [{'Topic': 'other', 'Partitions': [{}]}]`
	all := []script{classicMember, removedMember, shareConsumer, transactionalProducer}
	for _, q := range []kmsg.Request{
		produceRequest(nil, record.Options{}),
		request(kmsg.Fetch, 11, `'ReplicaID': -1`, byStruct),
		request(kmsg.ListOffsets, 7, `'Topics': [{'Topic': 'orders', 'Partitions': [{'CurrentLeaderEpoch': -1, 'Timestamp': -1}]}]`),
		request(kmsg.OffsetForLeaderEpoch, 4, `'ReplicaID': -1`, byStruct),
		request(kmsg.Metadata, 12, byNumber),
		request(kmsg.FindCoordinator, 4, `'CoordinatorKeys': ['idle']`),
		request(kmsg.SyncGroup, 5, `'Group': 'idle', 'MemberID': 'expired'`),
		request(kmsg.Heartbeat, 4, `'Group': 'idle', 'MemberID': 'expired'`),
		request(kmsg.OffsetCommit, 8, `'Group': 'idle'`, byStruct),
		request(kmsg.OffsetFetch, 7, `'Group': 'idle'`, byNumber),
		request(kmsg.InitProducerID, 4),
		request(kmsg.DescribeGroups, 5, `'Groups': ['idle']`),
		request(kmsg.ConsumerGroupDescribe, 0, `'Groups': ['consumers']`),
		request(kmsg.StreamsGroupHeartbeat, 1, `'Group': 'app', 'MemberID': 'm', 'RebalanceTimeoutMillis': 60000`,
			`'ActiveTasks': [], 'StandbyTasks': [], 'WarmupTasks': []`,
			`'Topology': {'Subtopologies': [{'SubtopologyID': '0', 'SourceTopics': ['orders']}]}`),
		request(kmsg.StreamsGroupDescribe, 1, `'Groups': ['app']`),
		request(kmsg.ShareGroupDescribe, 1, `'GroupIDs': ['workers']`),
		request(kmsg.DescribeShareGroupOffsets, 1, `'Groups': [{'GroupID': 'workers'}]`),
		request(kmsg.AlterShareGroupOffsets, 0, `'GroupID': 'stopped'`, byStruct),
		request(kmsg.DeleteShareGroupOffsets, 0, `'GroupID': 'stopped'`, byStruct),
		request(kmsg.ListGroups, 4),
		request(kmsg.DeleteGroups, 2, `'Groups': ['idle']`),
		request(kmsg.OffsetDelete, 0, `'Group': 'idle'`, byStruct),
		request(kmsg.DescribeTransactions, 0, `'TransactionalIDs': ['none']`),
		request(kmsg.ListTransactions, 0, `'StateFilters': ['Ongoing']`),
		request(kmsg.DescribeProducers, 0, byNumber),
		request(kmsg.WriteTxnMarkers, 1, `'Markers': [{'ProducerID': 999999, `+byNumber+`}]`),
		request(kmsg.DeleteRecords, 2, byStruct),
		request(kmsg.CreateTopics, 7, `'Topics': [{'Topic': 'other', 'NumPartitions': 1, 'ReplicationFactor': 1}]`),
		request(kmsg.DeleteTopics, 5, `'TopicNames': ['none']`),
		request(kmsg.CreatePartitions, 3, `'Topics': [{'Topic': 'other', 'Count': 1}]`),
		request(kmsg.CreateACLs, 3, `'Creations': `+acl),
		request(kmsg.DeleteACLs, 3, `'Filters': `+acl),
		request(kmsg.AlterConfigs, 2, topicConfig),
		request(kmsg.IncrementalAlterConfigs, 1, topicConfig),
		request(kmsg.AlterClientQuotas, 1,
			`'Entries': [{'Entity': [{'Type': 'user', 'Name': 'a'}], 'Ops': [{'Key': 'producer_byte_rate', 'Remove': true}]}]`),
		request(kmsg.AlterUserSCRAMCredentials, 0, `'Deletions': [{'Name': 'a', 'Mechanism': 1}]`),
		request(kmsg.AlterPartitionAssignments, 0, other),
		request(kmsg.ElectLeaders, 2, `'Topics': [{'Topic': 'other', 'Partitions': [0]}]`),
		request(kmsg.UpdateFeatures, 1,
			fmt.Sprintf(`'FeatureUpdates': [{'Feature': 'holdfast.version', 'MaxVersionLevel': %d, 'UpgradeType': 1}]`,
				meta.FeatureLevelMax)),
		request(kmsg.UnregisterBroker, 0, `'BrokerID': 99`),
		request(kmsg.DescribeQuorum, 1, `'Topics': [{'Topic': '__cluster_metadata', 'Partitions': [{}]}]`),
	} {
		all = append(all, func(p *probe) { p.send(q) })
	}
	// A broker answers these from its own metadata, so they take turns on one connection.
	local := []kmsg.Request{
		request(kmsg.DescribeConfigs, 4, topicConfig),
		request(kmsg.DescribeACLs, 3, `'ResourceType': 'ANY', 'ResourcePatternType': 'ANY', 'Operation': 'ANY', 'PermissionType': 'ANY'`),
		request(kmsg.DescribeLogDirs, 4, byNumber),
		request(kmsg.DescribeClientQuotas, 1),
		request(kmsg.DescribeUserSCRAMCredentials, 0),
		request(kmsg.DescribeCluster, 1),
		request(kmsg.DescribeTopicPartitions, 0, byNumber),
		request(kmsg.ListPartitionReassignments, 0),
		request(kmsg.ListConfigResources, 1),
	}
	return append(all, func(p *probe) { p.send(local[p.round%len(local)]) })
}

func produceRequest(transactionalID *string, o record.Options) kmsg.Request {
	b := record.NewBuilder(o)
	b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("value"))
	batch, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return &kmsg.ProduceRequest{Version: 10, TransactionID: transactionalID, Acks: -1, TimeoutMillis: 2000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
}

// newID returns a name that no other round of the script has used on any broker.
func (p *probe) newID() string { return fmt.Sprint(p.broker.Host, "-", p.round) }

func classicMember(p *probe) {
	group := p.newID()
	if joined, ok := p.send(brokertest.JoinRequest(group, "")).(*kmsg.JoinGroupResponse); ok {
		p.send(brokertest.SyncRequest(group, joined))
		p.send(brokertest.HeartbeatRequest(group, joined))
		p.send(&kmsg.LeaveGroupRequest{Version: 1, Group: group, MemberID: joined.MemberID})
	}
}

// removedMember has an administrator remove a static member of the consumer protocol. Two members take turns, so that
// the group has a member whenever a fault begins.
func removedMember(p *probe) {
	joins, leaves := fmt.Sprint(p.broker.Host, "-", p.round%2), fmt.Sprint(p.broker.Host, "-", (p.round+1)%2)
	p.send(&kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "consumers", MemberID: joins, InstanceID: &joins,
		RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: []string{"orders"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}})
	p.send(&kmsg.LeaveGroupRequest{Version: 5, Group: "consumers", Members: []kmsg.LeaveGroupRequestMember{{InstanceID: &leaves}}})
}

func shareConsumer(p *probe) {
	group, member := "workers", p.broker.Host
	p.send(&kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: member, SubscribedTopicNames: []string{"orders"}})
	fetch := &kmsg.ShareFetchRequest{Version: 1, GroupID: &group, MemberID: &member, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 1 << 20,
		MaxRecords: 1, Topics: []kmsg.ShareFetchRequestTopic{{TopicID: p.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}}
	fetched, ok := p.send(fetch).(*kmsg.ShareFetchResponse)
	if !ok || len(fetched.Topics) == 0 {
		return
	}
	var accepted kmsg.ShareAcknowledgeRequestTopicPartition
	for _, r := range fetched.Topics[0].Partitions[0].AcquiredRecords {
		accepted.AcknowledgementBatches = append(accepted.AcknowledgementBatches,
			kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
				FirstOffset: r.FirstOffset, LastOffset: r.LastOffset, AcknowledgeTypes: []int8{1}})
	}
	topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: p.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{accepted}}
	p.send(&kmsg.ShareAcknowledgeRequest{Version: 1, GroupID: &group, MemberID: &member, ShareSessionEpoch: 1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{topic}})
}

// transactionalProducer runs a transaction. It repeats the requests that are valid while the transaction is open, so
// that each of them meets the faults.
func transactionalProducer(p *probe) {
	id := p.newID()
	named := fmt.Sprintf(`'TransactionalID': '%s', 'TransactionTimeoutMillis': 900000, 'Group': 'copier'`, id)
	given, ok := p.send(request(kmsg.InitProducerID, 4, named)).(*kmsg.InitProducerIDResponse)
	if !ok {
		return
	}
	named += fmt.Sprintf(`, 'ProducerID': %d, 'ProducerEpoch': %d`, given.ProducerID, given.ProducerEpoch)
	addPartitions, addOffsets := request(kmsg.AddPartitionsToTxn, 3, named, byNumber), request(kmsg.AddOffsetsToTxn, 3, named)
	if p.send(addPartitions) == nil || p.send(addOffsets) == nil {
		return
	}
	produce := produceRequest(&id, record.Options{Transactional: true,
		Producer: &record.Producer{ID: kafka.ProducerID(given.ProducerID), Epoch: kafka.ProducerEpoch(given.ProducerEpoch)}})
	commit := request(kmsg.TxnOffsetCommit, 3, named, byStruct)
	for range 10 {
		for _, q := range []kmsg.Request{addPartitions, addOffsets, produce, commit} {
			p.send(q)
		}
		<-time.After(probePause)
	}
	p.send(request(kmsg.EndTxn, 3, named, `'Commit': true`))
}
