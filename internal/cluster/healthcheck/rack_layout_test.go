package healthcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// imageOfRacks returns an image with one broker for each letter of `racks`, and then the records. "-" is a broker
// without a rack, and a capital letter a broker that is down.
func imageOfRacks(t *testing.T, racks string, more ...meta.Record) *meta.Image {
	records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax}}
	for i, rack := range strings.Split(racks, "") {
		records = append(records, &meta.Broker{ID: kafka.BrokerID(i + 1), Starts: 1, Rack: strings.Trim(strings.ToLower(rack), "-"),
			Fenced: rack != strings.ToLower(rack)})
	}
	image, _, err := meta.Empty().Apply(100, append(records, more...))
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func TestReplicasInOneRack(t *testing.T) {
	for name, x := range map[string]struct {
		racks, replicas, adding string
		minISR                  int
		excluded, warns         bool
	}{
		"two of three in one rack":          {racks: "aabc", replicas: "123", minISR: 2, warns: true},
		"one in each rack":                  {racks: "aabc", replicas: "134", minISR: 2},
		"only two racks":                    {racks: "aabb", replicas: "123", minISR: 2},
		"the third rack is down":            {racks: "aabC", replicas: "123", minISR: 2},
		"a broker without a rack is none":   {racks: "aab-", replicas: "123", minISR: 2},
		"excluded by the operator":          {racks: "aabc", replicas: "123", minISR: 2, excluded: true},
		"one replica is enough":             {racks: "aabc", replicas: "123", minISR: 1},
		"no layout helps a single replica":  {racks: "aabc", replicas: "1", minISR: 1},
		"no layout helps if all are needed": {racks: "aabc", replicas: "123", minISR: 3},
		"three of five in one rack":         {racks: "aaabbc", replicas: "12346", minISR: 3, warns: true},
		"the other racks have no room":      {racks: "aaabc", replicas: "12345", minISR: 3},
		"the new replica is still copying":  {racks: "aabc", replicas: "1234", adding: "4", minISR: 2, warns: true},
	} {
		id, replicas := kafka.TopicID{1}, digits(x.replicas)
		records := []meta.Record{&meta.TopicRecord{ID: id, Name: "t"}, &meta.PartitionRecord{TopicID: id, Replicas: replicas,
			Directories: make([]kafka.DirectoryID, len(replicas)), ISR: replicas[:1], Leader: replicas[0], Adding: digits(x.adding),
			MinISR: x.minISR, LowestMinISR: x.minISR, TargetReplicas: len(replicas) - len(x.adding)}}
		if x.excluded {
			records = append(records, &meta.Config{Resource: meta.TopicResource("t"), Key: config.BalanceExcludeKey, Value: new("true")})
		}
		if got := healthcheck.ReplicasInOneRack(imageOfRacks(t, x.racks, records...)).Text; (got != "") != x.warns {
			t.Errorf("%s: the warning is %q, want one: %t", name, got, x.warns)
		}
	}
}

func TestMissingRacks(t *testing.T) {
	founder := &meta.Broker{ID: 9, Directories: []kafka.DirectoryID{{9}}, Fenced: true}
	for racks, want := range map[string]string{"---": "", "abc": "", "a-b-": "not set on broker 2, 4,"} {
		got := healthcheck.MissingRacks(imageOfRacks(t, racks, founder)).Text
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("racks %s: the warning is %q, want %q", racks, got, want)
		}
	}
}

func TestVotersInOneRack(t *testing.T) {
	for name, x := range map[string]struct{ racks, named, automatic, command string }{
		"named in one rack":                   {"aabc", "123", "134", "--set auto"},
		"named in three racks":                {"aabc", "234", "234", ""},
		"only two racks":                      {"aabb", "123", "123", ""},
		"a single named voter":                {"aabc", "1", "134", "--set auto"},
		"chosen well":                         {"aabc", "", "134", ""},
		"dedicated controllers share a rack":  {"abcaab", "", "456", "--set 3,4,6"},
		"one of the two in a rack is down":    {"abcAab", "", "456", "--set 3,5,6"},
		"the same controllers, named":         {"abcaab", "456", "456", "--set 3,4,6"},
		"the doctor's command was run":        {"abcaab", "346", "456", ""},
		"the only other rack is down":         {"abCaab", "", "456", ""},
		"three of five controllers in a rack": {"abcaaabb", "", "45678", "--set 3,4,5,7,8"},
	} {
		addressOf := func(b *meta.Broker) string { return fmt.Sprintf("host%d:9092", b.ID) }
		got := healthcheck.VotersInOneRack(imageOfRacks(t, x.racks), digits(x.named), digits(x.automatic), addressOf).Text
		want := "`holdfast cluster controllers " + x.command + "`"
		if x.command == "" && got != "" || x.command != "" && (!strings.Contains(got, want) || !strings.Contains(got, "rack a ")) {
			t.Errorf("%s: the warning is %q, want the advice %q", name, got, x.command)
		}
	}
}
