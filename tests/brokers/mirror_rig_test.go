package brokers_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
)

// linkName is the name of the mirroring cluster's link to the source.
const linkName = "old"

// sites is a pair of clusters in one synctest bubble. `here` is the mirroring cluster, and has a link to the source
// cluster `there`.
type sites struct {
	t           *testing.T
	here, there *txnFlock
}

// newSites creates the two clusters with the given broker counts, and starts neither. The settings apply to both.
func newSites(t *testing.T, here, there int, settings ...string) sites {
	s := sites{t, newTxnFlock(t, 2, here, settings...), newTxnFlock(t, 2, there, settings...)}
	s.there.world = s.here.world
	s.there.secret = auth.NewSecret(s.here.world.Rand)
	for i, b := range s.there.boxes {
		b.host = fmt.Sprint("source", b.id)
		b.ground = s.here.world.Host(b.host, uint64(5400+i))
	}
	s.here.extra = append(s.here.extra, setting("mirror.link."+linkName+".bootstrap.servers", s.there.addresses()),
		setting("super.users", "User:ANONYMOUS")) // only an administrator may create mirrors
	return s
}

// startSites starts both clusters, which run until the test ends.
func startSites(t *testing.T, here, there int, settings ...string) sites {
	s := newSites(t, here, there, settings...)
	s.there.begin()
	s.here.begin()
	return s
}

// topic creates a topic at the source. `settings` alternates keys and values.
func (s sites) topic(name string, partitions int32, settings ...string) {
	s.t.Helper()
	configs := map[string]*string{}
	for i := 0; i < len(settings); i += 2 {
		configs[settings[i]] = &settings[i+1]
	}
	if _, err := kadm.NewClient(s.there.admin).CreateTopic(s.t.Context(), partitions, -1, configs, name); err != nil {
		s.t.Fatal(err)
	}
}

func (s sites) conn() *ops.Conn { return &ops.Conn{Client: s.here.admin} }

func (s sites) try(call mirrorcall.Call) (mirrorcall.Reply, error) {
	call.Link = linkName
	defer settle()
	return ops.CallLink(s.t.Context(), s.conn(), call)
}

func (s sites) call(call mirrorcall.Call) mirrorcall.Reply {
	s.t.Helper()
	answer, err := s.try(call)
	if err != nil {
		s.t.Fatalf("%s: %v", call.Kind, err)
	}
	return answer
}

// mirror creates mirrors of the given topics.
func (s sites) mirror(topics ...string) {
	s.t.Helper()
	for _, r := range s.call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: topics}).Results {
		if r.Error != nil {
			s.t.Fatalf("mirror %s: %v", r.Topic, r.Error)
		}
	}
}

// status returns the link's status, or the zero value if no broker of the mirroring cluster replies.
func (s sites) status() mirrorcall.Status {
	if all, err := ops.Mirrors(s.t.Context(), s.conn(), linkName); err == nil && len(all.Links) == 1 {
		return all.Links[0]
	}
	return mirrorcall.Status{}
}

func (s sites) mirrorOf(topic string) mirrorcall.Topic {
	for _, t := range s.status().Topics {
		if t.Name == topic {
			return t
		}
	}
	return mirrorcall.Topic{}
}

// await waits until the progress of the mirror's first partition satisfies `is`.
func (s sites) await(topic, what string, is func(mirrorcall.Progress) bool) (p mirrorcall.Progress) {
	s.t.Helper()
	for range 720 {
		if list := s.mirrorOf(topic).Partitions; len(list) > 0 {
			if p = list[0]; is(p) {
				return p
			}
		}
		<-time.After(250 * time.Millisecond)
	}
	s.t.Fatalf("not within three minutes: the mirror of %s %s; it is %+v, trouble: %v", topic, what, p, p.Problem)
	return p
}

func (s sites) awaitEnd(topic string, end kafka.Offset) mirrorcall.Progress {
	s.t.Helper()
	return s.await(topic, fmt.Sprint("ends at ", end), func(p mirrorcall.Progress) bool {
		return p.State == mirrorcall.Copying && p.End == end
	})
}

func (s sites) awaitTrouble(topic string, cause mirrorsource.Cause) mirrorcall.Progress {
	s.t.Helper()
	return s.await(topic, "has the trouble "+string(cause), func(p mirrorcall.Progress) bool {
		return p.Problem != nil && p.Problem.Cause == cause
	})
}

// awaitRounds waits until the standby completes a copy round that started after this call.
func (s sites) awaitRounds() mirrorcall.Status {
	s.t.Helper()
	began := time.Now()
	s.here.within(2*time.Minute, "a round ends", func() bool {
		status := s.status()
		window := max(status.Window, status.PartialWindow)
		return window > 0 && window < time.Since(began)
	})
	return s.status()
}

// promote sends the bare Promote call with the mirrors' current end offsets, skipping the checks that the CLI
// command makes.
func (s sites) promote(p mirrorcall.Promotion) error {
	for _, t := range s.status().Topics {
		ends := mirrorcall.PromotedTopic{ID: t.ID}
		for _, x := range t.Partitions {
			ends.Ends = append(ends.Ends, x.Reached)
		}
		p.Topics = append(p.Topics, ends)
	}
	_, err := s.try(mirrorcall.Call{Kind: mirrorcall.Promote, Promotion: &p})
	return err
}

// records returns the committed records of the first partition, each formatted with its offset, key, value,
// timestamp and headers.
func (f *txnFlock) records(topic string) (list []string) {
	f.t.Helper()
	c := f.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer c.Close()
	for {
		ctx, cancel := context.WithTimeout(f.t.Context(), 3*time.Second)
		fetches := c.PollFetches(ctx)
		cancel()
		if fetches.NumRecords() == 0 {
			return list
		}
		for r := range fetches.RecordsAll() {
			list = append(list, fmt.Sprintf("%d %s=%s at %d %v", r.Offset, r.Key, r.Value, r.Timestamp.UnixMilli(), r.Headers))
		}
	}
}

// wantEqual waits until the mirror reaches the source's end offset, and checks that both clusters have the same
// `count` records.
func (s sites) wantEqual(topic string, count int) {
	s.t.Helper()
	var stable, high int64
	s.there.within(time.Minute, "the transactions in "+topic+" end", func() bool {
		stable, high = s.there.ends(topic)
		return stable == high && high >= 0
	})
	s.awaitEnd(topic, kafka.Offset(high))
	if here, there := s.here.records(topic), s.there.records(topic); !slices.Equal(here, there) || len(here) != count {
		s.t.Fatalf("%s should have %d records. Here:\n%q\nthere:\n%q", topic, count, here, there)
	}
}

// seek commits an offset in the topic's first partition for a group without members.
func (f *txnFlock) seek(group, topic string, at int64) {
	f.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: at, LeaderEpoch: -1, Metadata: fmt.Sprint("at ", at)})
	if err := kadm.NewClient(f.admin).CommitAllOffsets(f.t.Context(), group, offsets); err != nil {
		f.t.Fatal(err)
	}
}

// position returns the group's committed offset in the topic's first partition, or -1 if there is none.
func (f *txnFlock) position(group, topic string) int64 {
	f.t.Helper()
	offsets, err := kadm.NewClient(f.admin).FetchOffsets(f.t.Context(), group)
	if err != nil {
		f.t.Fatal(err)
	}
	if o, ok := offsets.Lookup(topic, 0); ok {
		return o.At
	}
	return -1
}

func (f *txnFlock) trim(topic string, before int64) error {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: before})
	answers, err := kadm.NewClient(f.admin).DeleteRecords(f.t.Context(), offsets)
	if err != nil {
		return err
	}
	return answers.Error()
}

func (f *txnFlock) mustTrim(topic string, before int64) {
	f.t.Helper()
	if err := f.trim(topic, before); err != nil {
		f.t.Fatal(err)
	}
}

// write produces the numbers [from, to) to the topic's first partition at the source.
func (s sites) write(topic string, from, to int) { s.there.produce(s.there.admin, topic, 0, from, to) }
