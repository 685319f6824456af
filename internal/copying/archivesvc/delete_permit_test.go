package archivesvc

import (
	"log/slog"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/storage/datadir"
)

// idleBroker returns a broker with the default settings and no partitions, on a disk in memory.
func idleBroker(t *testing.T) *broker.Broker {
	t.Helper()
	ground, log := env.NewTest(1), slog.New(slog.DiscardHandler)
	dir, err := datadir.Open(datadir.Options{Env: ground.Env, Dir: "/data", NodeID: 1, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := dir.Close(); err != nil {
			t.Error(err)
		}
	})
	return broker.New(broker.Options{Self: 1, Env: ground.Env, Dir: dir, Config: config.Default(), Log: log})
}

// The archiver deletes no object while somebody may still need objects of expired restore points, or while it cannot tell which
// objects a kept point needs.
func TestKeepsObjects_WhileTheyMayBeNeeded(t *testing.T) {
	const ours, other = "00000000000000a1", "00000000000000a2"
	expired, kept := meta.PointID{Generation: 1, Number: 4}, meta.PointID{Generation: 1, Number: 5}
	restore := func(archive string, point meta.PointID, phase meta.RestorePhase) meta.Record {
		return &meta.Restore{Number: 1, Origin: meta.Origin{Archive: archive, Point: point}, Phase: phase}
	}
	damaged := func(point meta.PointID) meta.Record {
		return &meta.DamagedObject{DamageKey: meta.DamageKey{Name: "point"}, In: point, Trace: meta.Bounded,
			First: point.Number, Until: point.Number + 1}
	}
	s := &Service{o: Options{Broker: idleBroker(t)}}
	for _, c := range []struct {
		name   string
		record meta.Record
		want   bool
	}{
		{"a loss is open", &meta.Incident{Cause: meta.RecordsLost, Partitions: 1}, true},
		{"a kept point cannot be read", damaged(kept), true},
		{"an expired point cannot be read", damaged(expired), false},
		{"an expired point is being restored", restore(ours, expired, meta.Restoring), true},
		{"the restore of an expired point has ended", restore(ours, expired, meta.Restored), false},
		{"a kept point is being restored", restore(ours, kept, meta.Restoring), false},
		{"a point of another archive is being restored", restore(other, expired, meta.Restoring), false},
	} {
		image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, []meta.Record{
			&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax},
			&meta.Archive{ID: ours, Generation: 1, Ownership: meta.Owner, NextPoint: 6, Horizon: kept.Number},
			c.record,
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.keepsObjects(image); got != c.want {
			t.Errorf("%s: objects are kept: %t, want %t", c.name, got, c.want)
		}
	}
}
