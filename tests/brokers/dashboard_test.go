package brokers_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/manual/pages"
)

// TestDashboards_TheNamesOfTheirQueries: the manual says which names of the community's
// dashboards are served and which are not, and is right.
func TestDashboards_TheNamesOfTheirQueries(t *testing.T) {
	not := pages.Guide(t, "alerts.md#not-served")
	metrics, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	_, served, found := strings.Cut(string(metrics), "\n## With the names of kafka_exporter and Strimzi\n")
	row := regexp.MustCompile("(?m)^\\| `([a-z0-9_]+)` \\|")
	yes, no := row.FindAllStringSubmatch(served, -1), row.FindAllStringSubmatch(not, -1)
	if !found || len(yes) < 30 || len(no) < 10 {
		t.Fatalf("%d and %d names in the tables", len(yes), len(no))
	}
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress, "offsets.topic.num.partitions", "1")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "t", 2)
		r.produceN(c, "t", 0, 7)
		r.commitFour(c, "readers")
		families := r.families()
		for _, m := range yes {
			// These come from the machine that runs the test.
			if families[m[1]] == nil && !strings.HasPrefix(m[1], "process_") && !strings.Contains(m[1], "_linux_") {
				t.Errorf("%s is said to be served", m[1])
			}
		}
		for _, m := range no {
			if families[m[1]] != nil {
				t.Errorf("%s is said not to be served", m[1])
			}
		}
		for name, want := range map[string]float64{"kafka_consumergroup_current_offset": 4, "kafka_consumergroup_lag": 3, "kafka_consumergroup_lag_sum": 3} {
			if got := families[name].GetMetric(); len(got) != 1 || valueOf(got[0]) != want {
				t.Errorf("%s is %v, want %v", name, got, want)
			}
		}
	})
}

// TestDashboards_OneBrokerSpeaksForAPartition: dashboards sum over the brokers that
// are scraped. With three of them each partition, replica and record counts once; a
// partition without a leader is not forgotten.
func TestDashboards_OneBrokerSpeaksForAPartition(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 1, 3, "offsets.topic.num.partitions", "1")
		f.doors = true
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "t", 3, 3)
		f.createTopic(c, "single", 3, 1)
		f.awaitISR(c, "t", 0, 3)
		for partition := range int32(3) {
			f.produce(c, "t", partition, 0, 4)
		}
		var at kadm.Offsets
		at.AddOffset("t", 0, 1, -1)
		if got, err := kadm.NewClient(c).CommitOffsets(t.Context(), "readers", at); err != nil || got.Error() != nil {
			t.Fatal(err, got.Error())
		}
		want := map[string]float64{
			"kafka_topic_partitions":                                  3,
			"kafka_topic_partition_current_offset":                    12,
			"kafka_topic_partition_replicas":                          9,
			"kafka_topic_partition_in_sync_replica":                   9,
			"kafka_topic_partition_under_replicated_partition":        0,
			"kafka_topic_partition_leader_is_preferred":               3,
			"kafka_consumergroup_current_offset":                      1,
			"kafka_consumergroup_lag":                                 3,
			"kafka_cluster_partition_replicascount":                   9,
			"kafka_cluster_partition_insyncreplicascount":             9,
			"kafka_server_brokertopicmetrics_messagesin_total":        12,
			"kafka_server_replicamanager_underreplicatedpartitions":   0,
			"kafka_controller_kafkacontroller_offlinepartitionscount": 0,
			"kafka_controller_kafkacontroller_activecontrollercount":  1,
		}
		f.expectSums("t", want)

		// A coordinator tells the lag on what others hold, from the second scrape on.
		at = nil
		for partition := range int32(3) {
			f.produce(c, "single", partition, 0, 4)
			at.AddOffset("single", partition, 1, -1)
		}
		if got, err := kadm.NewClient(c).CommitOffsets(t.Context(), "readers", at); err != nil || got.Error() != nil {
			t.Fatal(err, got.Error())
		}
		f.sums("single", nil)
		<-time.After(6 * time.Second)
		f.expectSums("single", map[string]float64{"kafka_consumergroup_lag": 9, "kafka_consumergroup_lag_sum": 9})
		f.readAll("t", 0, 4)
		bytes := f.sums("t", map[string]float64{"kafka_server_brokertopicmetrics_bytesin_total": 0, "kafka_server_brokertopicmetrics_bytesout_total": 0})
		if in, out := bytes["kafka_server_brokertopicmetrics_bytesin_total"], bytes["kafka_server_brokertopicmetrics_bytesout_total"]; out <= 0 || out > in {
			t.Errorf("%v bytes in and %v out: a third was read twice, and followers are no consumers", in, out)
		}

		dead := f.leader(c, "single", 1)
		dead.kill(7)
		<-time.After(10 * time.Second) // the controller notices
		want = map[string]float64{
			"kafka_topic_partitions":                                  3,
			"kafka_topic_partition_leader_is_preferred":               2,
			"kafka_topic_partition_current_offset":                    8,
			"kafka_controller_kafkacontroller_offlinepartitionscount": 1,
		}
		f.expectSums("single", want)
		f.expectSums("t", map[string]float64{
			"kafka_topic_partition_under_replicated_partition":      3,
			"kafka_server_replicamanager_underreplicatedpartitions": 4, // and the one of the groups
		})
	})
}

func (f *flock) expectSums(topic string, want map[string]float64) {
	f.t.Helper()
	got := f.sums(topic, want)
	for name, n := range want {
		if got[name] != n {
			f.t.Errorf("%s summed over the brokers is %v, want %v", name, got[name], n)
		}
	}
}

// TestMetrics_TakeAnyName: names that strangers choose neither end a scrape nor
// the broker.
func TestMetrics_TakeAnyName(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress, "offsets.topic.num.partitions", "1")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client(kgo.ClientID("\xfe\"\n"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		defer c.Close()
		r.createTopic(c, "t", 1)
		r.produceN(c, "t", 0, 5)
		for _, group := range []string{"\xff", "\xfe", "a\nb\"c\\"} {
			r.commitFour(c, group)
		}
		families := r.families()
		if got := families["kafka_consumergroup_current_offset"].GetMetric(); len(got) != 3 {
			t.Errorf("%d groups, want 3: %v", len(got), got)
		}
		if got := families["holdfast_weak_acks_client_batches_total"].GetMetric(); len(got) != 1 || valueOf(got[0]) < 1 {
			t.Errorf("weak clients: %v", got)
		}
	})
}

// commitFour commits position 4 of partition 0 of topic t for a group without
// members.
func (r *rig) commitFour(c *kgo.Client, group string) {
	r.t.Helper()
	var at kadm.Offsets
	at.AddOffset("t", 0, 4, -1)
	got, err := kadm.NewClient(c).CommitOffsets(r.t.Context(), group, at)
	if err == nil {
		err = got.Error()
	}
	if err != nil {
		r.t.Fatal(err)
	}
}
