package mirrorsource

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

func TestCompareDefaults_NamesWhatChangesBehaviour(t *testing.T) {
	from := map[string]string{"auto.create.topics.enable": "true", "group.share.record.lock.duration.ms": "60000",
		"group.share.delivery.count.limit": "3", "log.retention.hours": "168", "log.roll.hours": "1", "offsets.retention.minutes": "10",
		"producer.id.expiration.ms": "20", "log.cleaner.min.cleanable.ratio": "0.50", "log.cleanup.policy": "delete,compact",
		"num.partitions": "3"}
	to := map[string]string{"auto.create.topics.enable": "false", "group.share.record.lock.duration.ms": "30000",
		"group.share.delivery.count.limit": "5", "log.retention.ms": "604800000", "log.retention.hours": "1", "log.roll.hours": "2",
		"offsets.retention.minutes": "20", "producer.id.expiration.ms": "10", "log.cleaner.min.cleanable.ratio": "0.5",
		"log.cleanup.policy": "compact,delete"}
	var got []string
	for _, x := range CompareDefaults(from, to) {
		got = append(got, fmt.Sprint(x.Key, " ", x.From, " ", x.To))
	}
	want := []string{"auto.create.topics.enable true false", "log.roll.ms 3600000 7200000", "producer.id.expiration.ms 20 10",
		"group.share.record.lock.duration.ms 60000 30000", "group.share.delivery.count.limit 3 5"}
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for key := range from {
		if !IsComparedKey(key) {
			t.Errorf("a link does not ask its source for %s", key)
		}
	}
}

func TestRedelivery_CountsFinishedJobsAndHistory(t *testing.T) {
	g := Group{Name: "workers", ShareTopics: []string{"jobs", "uncopied"},
		// Partition 0 has one paused job, partition 1 has a plain backlog, and partitions 2 and 3 have no offset.
		Commits:  []Commit{{Topic: "jobs", Offset: 10}, {Topic: "jobs", Partition: 1, Offset: 5}, {Topic: "uncopied"}},
		Backlogs: []Backlog{{"jobs", 0, 1}, {"jobs", 1, 20}}}
	got := g.Redelivery(Offsets{"jobs": {0, 0, 50, 7}}, Offsets{"jobs": {3011, 25, 250, 7}})
	want := Redelivery{Group: "workers", Finished: 3000, FinishedIn: []string{"jobs-0"}, Unfinished: 21, History: 200,
		HistoryIn: []string{"jobs-2"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
