package api

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

// Need is a row of the permission table, exported for black-box tests.
type Need struct {
	API       kafka.APIKey
	Field     string
	Operation access.Operation
	Resource  access.Resource
	AsGood    *Need // an alternative that also suffices, or nil
}

// Needs returns the rows of the permission table that require a permission.
func Needs() (list []Need) {
	for _, x := range permissions {
		n := Need{API: x.api, Field: x.field, Operation: x.op, Resource: x.resource}
		switch x.extra {
		case clusterwide:
			n.AsGood = &Need{API: x.api, Field: x.field, Operation: x.op, Resource: access.Cluster}
		case anyTopicWriter:
			n.AsGood = &Need{API: x.api, Field: x.field, Operation: access.Write, Resource: access.Topic}
		}
		if x.op != noOperation {
			list = append(list, n)
		}
	}
	return list
}

// Every served API must have a row in the permission table, even if it needs no permission.
func TestRights_EveryAPIHasARow(t *testing.T) {
	for _, h := range served() {
		if len(permissionsByAPI[h.key]) == 0 {
			t.Errorf("%s has no row in the table of rights", wire.Name(h.key))
		}
	}
	for i, x := range permissions {
		if x.op != noOperation && operationsOf[x.resource] == nil && x.resource != access.TransactionalID {
			t.Errorf("row %d: %+v has an unknown resource", i, x)
		}
		if permissionFor(x.api, x.field) != &permissionsByAPI[x.api][0] && permissionFor(x.api, x.field).op != x.op {
			t.Errorf("row %d: %s has the field %q twice", i, wire.Name(x.api), x.field)
		}
	}
}

// An operator, who can read the broker secret, may manage users, ACLs and security settings, and may inspect the
// cluster's state. Every permission not listed here must be denied.
func TestOperator_HasNoDataAndNoBrokersRights(t *testing.T) {
	may := map[string]bool{
		"DescribeAcls": true, "CreateAcls": true, "DeleteAcls": true,
		"DescribeUserScramCredentials": true, "AlterUserScramCredentials": true,
		"AlterConfigs Security": true, "IncrementalAlterConfigs Security": true,
		"DescribeClientQuotas": true, "AlterClientQuotas": true,
		"Metadata IncludeClusterAuthorizedOperations": true, "DescribeCluster": true, "DescribeConfigs": true,
		"DescribeLogDirs": true, "ListPartitionReassignments": true, "DescribeQuorum": true, "ListConfigResources": true,
		"DescribeCluster Archive": true, "DescribeCluster Link": true, // allowed, like users and ACLs
		// Topic metadata, which `cluster health` needs. Topic contents are excluded.
		"Metadata Topics": true, "DescribeTopicPartitions Topics": true, "DescribeConfigs Topics": true,
		"ListOffsets Topics": true, "OffsetForLeaderEpoch Topics": true, "OffsetFetch Topics": true,
		"DescribeTransactions Topics": true, "ConsumerGroupHeartbeat Topics": true, "ConsumerGroupDescribe Topics": true,
		"ShareGroupHeartbeat Topics": true, "ShareGroupDescribe Topics": true, "DescribeShareGroupOffsets Topics": true,
		"StreamsGroupHeartbeat Topics": true, "StreamsGroupDescribe Topics": true,
		// These only affect responses to requests that are denied anyway.
		"CreateTopics Configs": true, "DeleteTopics Names": true,
	}
	operator := &Conn{Principal: kafka.Operator}
	for i := range permissions {
		x := &permissions[i]
		name := wire.Name(x.api)
		if x.field != "" {
			name += " " + x.field
		}
		if x.op == noOperation {
			continue
		}
		if got := new(API).has(operator, x, "orders"); got != may[name] {
			t.Errorf("%s: allowed is %v", name, got)
		}
		delete(may, name)
	}
	for name := range may {
		t.Errorf("there is no row for %s", name)
	}
	if isBroker(operator) {
		t.Error("an operator is a broker")
	}
}
