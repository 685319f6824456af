package meta_test

import (
	"math"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func incidentSamples() map[string]meta.Record {
	said := meta.Attribution{At: 1234567890123, By: "User:alice", Reason: "why"}
	ranges := []meta.Range{{Topic: "orders", Partition: 300, From: 7, To: 123456789}, meta.WholeTopic("pay")}
	return map[string]meta.Record{
		"incident":          &meta.Incident{Cause: meta.RecoveryForced, Attribution: said, Partitions: 400, Ranges: ranges},
		"incident-accepted": &meta.Incident{Number: 300, Cause: meta.EarlierLosses, Partitions: 2, Folded: 200, Accepted: &said},
		"acceptance":        &meta.Acceptance{Number: 300, Attribution: said},
	}
}

type fataler interface{ Fatalf(string, ...any) }

func imageAt(t fataler, level meta.FeatureLevel) *meta.Image {
	i, _ := mustApply(t, meta.Empty(), 0, &meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: level})
	return i
}

func withIncidents(t fataler, i *meta.Image, cause meta.Cause, n int) *meta.Image {
	var records []meta.Record
	for range n {
		records = append(records, meta.Incident{Cause: cause, Partitions: 1, Ranges: []meta.Range{{Topic: "t", To: 5}}}.Clipped())
	}
	i, _ = mustApply(t, i, i.Offset()+1, records...)
	return i
}

// A loss stays open until it is accepted, however many incidents follow. The ledger stays bounded, older images are
// unchanged, and a snapshot reproduces the image.
func TestIncidents_NoOpenLossVanishes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		i, open := imageAt(t, meta.LevelDeletion), int64(0)
		for range 4 {
			before, snapshot := i, i.Losses()
			cause := rapid.SampledFrom([]meta.Cause{meta.RecordsLost, meta.RecoveryForced, meta.TopicDeleted}).Draw(t, "cause")
			n := rapid.SampledFrom([]int{1, 2, meta.RingSize - 1}).Draw(t, "n")
			wasOpen := open
			if i = withIncidents(t, i, cause, n); cause == meta.RecordsLost {
				open += int64(n)
			}
			if ring := i.Losses(); len(ring) > 0 && ring[0].IsOpen() && rapid.Bool().Draw(t, "accept") {
				open -= max(1, ring[0].Folded)
				i, _ = mustApply(t, i, i.Offset()+1, &meta.Acceptance{Number: ring[0].Number})
			}
			all := i.Incidents()
			switch {
			case i.OpenLosses() != open:
				t.Fatalf("%d open losses, want %d", i.OpenLosses(), open)
			case len(i.Losses()) > meta.RingSize || len(all)-len(i.Losses()) > meta.RingSize:
				t.Fatalf("%d losses among %d incidents", len(i.Losses()), len(all))
			case all[len(all)-1].Number != before.LastIncident()+int64(n):
				t.Fatalf("the newest is %s, %d after %d", all[len(all)-1], n, before.LastIncident())
			case before.OpenLosses() != wasOpen || len(before.Losses()) != len(snapshot):
				t.Fatalf("the image before has changed")
			case meta.Difference(before, i).IsEmpty():
				t.Fatalf("no difference")
			}
		}
		records, err := meta.DecodeRecords(meta.AppendRecords(nil, i.Records()))
		if err != nil {
			t.Fatal(err)
		}
		if again, _ := mustApply(t, meta.Empty(), i.Offset(), records...); again.String() != i.String() {
			t.Fatalf("the snapshot gives\n%s\nwant\n%s", again, i)
		}
	})
}

func TestIncidents_OpenLossKeepsItsDetails(t *testing.T) {
	i := withIncidents(t, imageAt(t, meta.LevelDeletion), meta.RecordsLost, 1)
	i = withIncidents(t, i, meta.RecoveryForced, meta.RingSize+1)
	i = withIncidents(t, i, meta.TopicDeleted, meta.RingSize+1)
	if x := i.Incidents()[0]; x.Number != 1 || x.Cause != meta.RecordsLost || len(i.Incidents()) != 2*meta.RingSize {
		t.Errorf("the oldest of %d is %s", len(i.Incidents()), x)
	}
}

func TestIncidents_Refusals(t *testing.T) {
	i := withIncidents(t, imageAt(t, meta.LevelDeletion), meta.RecoveryForced, 2)
	for name, r := range map[string]meta.Record{
		"a number that is used":    &meta.Incident{Number: 2, Cause: meta.TopicDeleted},
		"accepting a decision":     &meta.Acceptance{Number: 1},
		"accepting what never was": &meta.Acceptance{Number: 3},
	} {
		if _, _, err := i.Apply(i.Offset()+1, []meta.Record{r}); err == nil {
			t.Errorf("%s was applied", name)
		}
	}
	if _, _, err := imageAt(t, meta.LevelCompaction).Apply(1, []meta.Record{&meta.Incident{Cause: meta.TopicDeleted}}); err == nil {
		t.Error("an incident was applied at a level whose programs cannot read it")
	}
}

func TestIncidents_FitIntoOneKB(t *testing.T) {
	long := meta.Attribution{At: math.MinInt64, By: kafka.Principal(strings.Repeat("ü", 999)), Reason: "\xff" + strings.Repeat("€", 999)}
	for _, name := range []string{"t", strings.Repeat("t", 249)} {
		x := meta.Incident{Number: math.MaxInt64, Cause: meta.EarlierLosses, Attribution: long, Partitions: math.MaxInt32,
			Folded: math.MaxInt64}
		for range 1000 {
			x.Ranges = append(x.Ranges, meta.Range{Topic: name, Partition: math.MaxInt32, From: math.MaxInt64, To: math.MaxInt64})
		}
		if _, err := meta.DecodeRecords(meta.AppendRecords(nil, []meta.Record{&x})); err == nil {
			t.Error("an incident beyond the bounds was read")
		}
		fitted := x.Clipped()
		fitted.Accepted = &meta.Acceptance{Attribution: long}.Clipped().Attribution
		b := meta.AppendRecords(nil, []meta.Record{fitted})
		_, err := meta.DecodeRecords(b)
		if err != nil || len(b) > 1000 || len(fitted.Ranges) == 0 || !utf8.ValidString(fitted.Reason+string(fitted.By)) {
			t.Errorf("%d bytes (%v): %s", len(b), err, fitted)
		}
	}
}
