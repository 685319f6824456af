package controller_test

import (
	"maps"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

var waysToLeave = map[string]func(w *world){
	"unregistered": func(w *world) {
		w.fence(3)
		w.mustDo(controller.UnregisterBroker{Broker: 3})
	},
	"only a controller": func(w *world) {
		w.fence(3)
		c := registration(3, 2)
		c.Role = kafka.RoleController
		w.mustDo(c)
	},
}

// Broker 3 has the defaults that retain the most, and leaves. The effective defaults must not change when brokers 1
// and 2, and a new broker, then report their files.
func TestLeaving_KeepsWhatWasInForce(t *testing.T) {
	less := strings.Fields("log.retention.ms=3000 log.retention.bytes=5 log.cleanup.policy=compact,delete durability=page-cache " +
		"log.cleaner.min.compaction.lag.ms=0 log.cleaner.max.compaction.lag.ms=9 log.cleaner.delete.retention.ms=1 " +
		"min.insync.replicas=1 offsets.retention.minutes=1")
	more := strings.Fields("log.retention.ms=-1 log.retention.bytes=6 log.cleanup.policy=compact durability=fsync " +
		"log.cleaner.min.compaction.lag.ms=7 log.cleaner.max.compaction.lag.ms=10 log.cleaner.delete.retention.ms=999999999 " +
		"min.insync.replicas=2 offsets.retention.minutes=99999")
	for name, c := range map[string]struct {
		rest, third []string
		then        func(w *world)
	}{
		"all state":            {rest: less, third: more},
		"it states nothing":    {rest: less},
		"only it states, late": {then: func(w *world) { w.state(3, more...) }},
		"over a dynamic default": {rest: less, third: less, then: func(w *world) {
			w.wantChange(kafka.ErrNone, meta.ClusterResource(), "log.retention.ms=100")
			w.wantChange(kafka.ErrNone, meta.BrokerResource(3), "log.retention.ms=-1")
		}},
	} {
		for way, leave := range waysToLeave {
			w := newWorld(t, 3)
			w.state(1, c.rest...)
			w.state(2, c.rest...)
			w.state(3, c.third...)
			if c.then != nil {
				c.then(w)
			}
			want := policy.Read(w.image).InForce()
			leave(w)
			w.join(registration(1, 2))
			w.state(1, c.rest...)
			w.join(registration(4, 1))
			w.state(4, c.rest...)
			w.state(2, append([]string{"num.partitions=2"}, c.rest...)...)
			d := policy.Read(w.image)
			if got := d.InForce(); !maps.Equal(got, want) || !d.IsSettled() {
				t.Errorf("%s, %s: in force is %v, and was %v; settled: %t", name, way, got, want, d.IsSettled())
			}
			said := strings.Join(d.Differences(), "\n")
			if !strings.Contains(said, "log.retention.ms is "+want[config.RetentionMsKey]) ||
				!strings.Contains(said, "`holdfast cluster config set log.retention.ms=") ||
				strings.Contains(said, "config set offsets.retention.minutes") {
				t.Errorf("%s, %s: health says %q", name, way, said)
			}
			w.wantChange(kafka.ErrNone, meta.ClusterResource(), "log.retention.ms=3000")
			if got := policy.Read(w.image).InForce()[config.RetentionMsKey]; got != "3000" {
				t.Errorf("%s, %s: as advised, in force is %s", name, way, got)
			}
		}
	}
}

func TestLeaving_AChangedFileLowersOnlyThatSetting(t *testing.T) {
	w := newWorld(t, 3)
	for id := range 2 {
		w.state(id+1, "log.retention.ms=3000", "offsets.retention.minutes=3")
	}
	w.state(3)
	waysToLeave["unregistered"](w)
	w.state(1, "log.retention.ms=3000", "offsets.retention.minutes=2")
	w.state(2, "log.retention.ms=3000", "offsets.retention.minutes=2")
	if got := w.image.Stored().Values; got[config.RetentionMsKey] != "604800000" || got[config.OffsetsRetentionKey] != "2" {
		t.Errorf("stored: %v", got)
	}
}

func TestLeaving_BeforeAllHaveStated(t *testing.T) {
	for way, leave := range waysToLeave {
		for file, pauses := range map[string]bool{"log.retention.ms=-1": true, "log.retention.ms=3000": false, "": true} {
			w := newWorld(t, 3)
			w.state(1, "log.retention.ms=3000")
			if file != "" { // without a report, broker 3's retention is unknown
				w.state(3, file)
			}
			leave(w)
			w.state(2, "log.retention.ms=3000")
			if got := policy.Pauses(w.image.Config(meta.ClusterResource())); got != pauses {
				t.Errorf("%s with %s: paused: %t", way, file, got)
			}
		}
	}
}
