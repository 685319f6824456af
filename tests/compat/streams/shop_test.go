//go:build rig

package streams_test

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

const partitions = 4

// vocabulary has words for every partition of the repartition topic.
var vocabulary = strings.Fields("apple bread cheese dates eggs flour grapes honey ice jam kale lemon milk nuts oil pears")

// shop is the application's topics in one cluster, as an administrator sees them. A round of input has each word once.
type shop struct {
	t      *testing.T
	client *kgo.Client
	admin  *kadm.Client
	rounds atomic.Int64 // rounds counts the acknowledged rounds.
}

// openShop connects to a cluster that has the topics already, with `rounds` of input.
func openShop(t *testing.T, addr string, rounds int64) *shop {
	s := &shop{t: t, client: rig.NewClient(t, addr, kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)))}
	s.admin = kadm.NewClient(s.client)
	s.rounds.Store(rounds)
	return s
}

// newShop creates the topics, and fills the table with which the words are joined.
func newShop(t *testing.T, addr string) *shop {
	s := openShop(t, addr, 0)
	for _, name := range []string{words, known, counts} {
		rig.CreateTopics(t, s.client, rig.Topic{Name: name, Partitions: partitions, Replicas: rig.DefaultReplicas})
	}
	for _, word := range vocabulary {
		must(t, s.client.ProduceSync(s.within(), &kgo.Record{Topic: known, Key: []byte(word), Value: []byte("known")}).FirstErr())
	}
	time.Sleep(2 * time.Millisecond) // The join finds only table entries with an earlier timestamp.
	return s
}

func (s *shop) within() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), exitTimeout)
	s.t.Cleanup(cancel)
	return ctx
}

// writeRound writes each word under the key of another one, so that the application has to repartition it.
func (s *shop) writeRound(ctx context.Context) error {
	var records []*kgo.Record
	round := []kgo.RecordHeader{{Key: "round", Value: strconv.AppendInt(nil, s.rounds.Load(), 10)}}
	for i, word := range vocabulary {
		key := vocabulary[(i+int(s.rounds.Load()))%len(vocabulary)]
		records = append(records, &kgo.Record{Topic: words, Key: []byte(key), Value: []byte(word), Headers: round})
	}
	err := s.client.ProduceSync(ctx, records...).FirstErr()
	if err == nil {
		s.rounds.Add(1)
	}
	return err
}

// keepWriting writes five rounds a second until `stop` is called.
func (s *shop) keepWriting() (stop func()) {
	var stopped atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; !stopped.Load(); time.Sleep(200 * time.Millisecond) {
			if err := s.writeRound(s.t.Context()); err != nil {
				s.t.Errorf("write words: %v", err)
				return
			}
		}
	})
	stop = func() {
		stopped.Store(true)
		writer.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// readCounts returns each word's last committed count. It fails the test unless a word's counts are 1, 2, 3 and so on.
func (s *shop) readCounts() map[string]int {
	reached := map[string]int{}
	for at, records := range sites.Read(s.t, s.client, counts) {
		for _, r := range records {
			word := string(r.Key)
			reached[word]++
			if string(r.Value) != strconv.Itoa(reached[word]) {
				s.t.Fatalf("offset %d of %v counts %s as %s, want %d", r.Offset, at, word, r.Value, reached[word])
			}
		}
	}
	return reached
}

// awaitCounts waits until the application has counted all that was written before the call, and `more` rounds.
func (s *shop) awaitCounts(more int, instances ...*instance) {
	s.t.Helper()
	want := int(s.rounds.Load()) + more
	sites.Await(s.t, "the words are counted", func() error {
		for _, in := range instances {
			in.requireAlive()
		}
		reached := s.readCounts()
		for _, word := range vocabulary {
			if reached[word] < want {
				time.Sleep(time.Second)
				return fmt.Errorf("the counts are %v, want %d; see %s", reached, want, instances[0].process.Log())
			}
		}
		return nil
	})
}

// requireExact waits until the group has read all input, which must have stopped. The output and the instances' stores must
// then count each word once for each round.
func (s *shop) requireExact(instances ...*instance) {
	s.t.Helper()
	s.awaitCounts(0, instances...)
	sites.Await(s.t, "the group has read all", s.hasReadAll)
	want := map[string]int{}
	for _, word := range vocabulary {
		want[word] = int(s.rounds.Load())
	}
	if got := s.readCounts(); !maps.Equal(got, want) {
		s.t.Fatalf("the counts in the output are %v, want %v", got, want)
	}
	if got := awaitHosts(s.t, instances...); !maps.Equal(got, want) {
		s.t.Fatalf("the counts in the stores are %v, want %v", got, want)
	}
}

func (s *shop) hasReadAll() error {
	offsets := s.offsets()
	for at, records := range sites.Read(s.t, s.client, words, known, repartition) {
		if len(records) > 0 && offsets[at] <= records[len(records)-1].Offset {
			return fmt.Errorf("it is at %d of %v, whose last record is %d", offsets[at], at, records[len(records)-1].Offset)
		}
	}
	return nil
}

func (s *shop) offsets() map[sites.Partition]int64 {
	all := map[sites.Partition]int64{}
	sites.Await(s.t, "the group's offsets are fetched", func() error {
		fetched, err := s.admin.FetchOffsets(s.within(), group)
		if err != nil {
			return err
		}
		fetched.Each(func(o kadm.OffsetResponse) { all[sites.Partition{Topic: o.Topic, Partition: o.Partition}] = o.At })
		return fetched.Error()
	})
	return all
}

// awaitGroup waits until ListGroups shows the group with this type and state.
func (s *shop) awaitGroup(kind, state string) {
	s.t.Helper()
	sites.Await(s.t, fmt.Sprintf("the group is %s and %s", kind, state), func() error {
		listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(s.within(), s.client)
		if err != nil {
			return err
		}
		for _, g := range listed.Groups {
			if g.Group == group && strings.EqualFold(g.GroupType, kind) && g.GroupState == state {
				return nil
			}
		}
		return fmt.Errorf("the groups are %+v", listed.Groups)
	})
}

// setGroup changes a setting of the group.
func (s *shop) setGroup(key, value string) {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}
	resp, err := q.RequestWith(s.within(), s.client)
	must(s.t, err)
	if r := resp.Resources[0]; r.ErrorCode != 0 {
		s.t.Fatalf("set %s=%s: error code %d: %s", key, value, r.ErrorCode, *r.ErrorMessage)
	}
}
