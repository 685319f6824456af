package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/diagnosis"
	"holdfast/internal/serving/report"
)

// cannedReport answers every route with itself.
type cannedReport []byte

func (r cannedReport) FetchReport(context.Context, string) ([]byte, error) { return r, nil }

// topicsWithout returns topics of ten partitions each, spread over the brokers, with broker `down` in no ISR.
func topicsWithout(down kafka.BrokerID, brokers, partitions int) (topics []*meta.Topic) {
	for i := range partitions {
		if i%10 == 0 {
			topics = append(topics, &meta.Topic{Name: fmt.Sprint("topic-", i/10)})
		}
		replicas := []kafka.BrokerID{kafka.BrokerID(i%brokers + 1), kafka.BrokerID((i+1)%brokers + 1), kafka.BrokerID((i+2)%brokers + 1)}
		isr := slices.DeleteFunc(slices.Clone(replicas), func(id kafka.BrokerID) bool { return id == down })
		topics[i/10].Partitions = append(topics[i/10].Partitions, meta.Partition{PartitionRecord: &meta.PartitionRecord{
			Index: kafka.PartitionIndex(i % 10), Leader: isr[0], Replicas: replicas, ISR: isr, MinISR: 2}})
	}
	return topics
}

// BenchmarkDiagnosisRound measures the controller's work for 30 brokers and 100,000 partitions: it decodes the statuses,
// builds the model and decides.
func BenchmarkDiagnosisRound(b *testing.B) {
	for name, down := range map[string]kafka.BrokerID{"healthy": kafka.NoBroker, "one broker down": 30} {
		b.Run(name, func(b *testing.B) {
			status := report.BrokerStatus{Checks: []report.CheckStatus{report.CheckStatusOf(finding.NotServing.If(false, ""))},
				Facts: brokerfacts.Facts{Disk: &brokerfacts.Disk{}, AccessSettings: map[string]string{"super.users": "hash"}}}
			for id := kafka.BrokerID(1); id <= 30; id++ {
				status.Members = append(status.Members, report.Member{ID: id, Address: "host:9092", Broker: true, Fenced: id == down})
			}
			body, err := json.Marshal(status)
			if err != nil {
				b.Fatal(err)
			}
			topics := topicsWithout(down, len(status.Members), 100_000)
			for b.Loop() {
				statuses := map[int32]report.BrokerStatus{}
				for _, m := range status.Members {
					statuses[int32(m.ID)], err = report.StatusRoute.Read(b.Context(), cannedReport(body))
				}
				m := diagnosis.Model{Cluster: clusterOf(status.Members, statuses, topics)}
				m.Controllers = []healthcheck.Controller{{ID: 1, Address: "a", Up: true}, {ID: 2, Address: "b", Up: true},
					{ID: 3, Address: "c", Up: true}}
				if found := decidedByController(&m); err != nil || (len(found) == 0) != (down == kafka.NoBroker) {
					b.Fatalf("got %d findings and the error %v, want findings only while a broker is down", len(found), err)
				}
			}
			b.ReportMetric(100*b.Elapsed().Seconds()/float64(b.N)/diagnoseEvery.Seconds(), "%core")
		})
	}
}
