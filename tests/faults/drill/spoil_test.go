//go:build rig

package drill_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/stores"
)

// These are the ways to damage an object. Garage stores a small object inline with its metadata, so only chunks and
// pages have a data block to lose.
const deleted, emptied, altered, blockLost = "deleted", "emptied", "altered", "without its block"

func TestGarageWithEachKindOfObjectSpoilt(t *testing.T) {
	t.Parallel()
	began, s, rounds := time.Now(), startSpoiling(t), 0
	for _, c := range []struct {
		kind string
		ways []string
	}{
		{archive.KindPage, []string{blockLost}},
		{archive.KindChunk, []string{blockLost, deleted, emptied, altered}},
		{archive.KindManifest, []string{deleted, emptied, altered}},
		{archive.KindPoint, []string{deleted, emptied, altered}},
		{archive.KindClaim, []string{altered, deleted}},
		{objects.Marker, []string{deleted, emptied, altered}},
	} {
		for _, way := range c.ways {
			rounds++
			s.round(fmt.Sprint("topic", rounds), c.kind, way)
		}
	}
	restorable, named := s.judgePoints()
	rig.Record(t, rig.Result{What: "one object of each kind was spoilt in Garage", Rounds: rounds, Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("after backup objects were corrupted, %d restore points were fully readable, and %d were reported "+
			"as damaged", restorable, named)})
}

// spoiling is two brokers that back up to Garage, and a direct client of the bucket with which the test damages
// objects.
type spoiling struct {
	t       *testing.T
	garage  stores.Garage
	store   objects.Store
	archive string
	brokers sites.Holdfast
	client  *kgo.Client
	noise   *rand.ChaCha8
	written map[string][][]byte
}

func startSpoiling(t *testing.T) *spoiling {
	s := &spoiling{t: t, garage: stores.StartGarage(t), noise: rand.NewChaCha8([32]byte{}), written: map[string][][]byte{}}
	var err error
	s.store, err = archivestore.OpenStore(stores.Parse(t, s.garage.Settings()...), env.NewReal())
	must(t, err)
	s.brokers = sites.NewHoldfast(t, 2, append(s.garage.Settings(), "archive.interval.ms=1000", "archive.scrub.interval.ms=2000")...)
	s.brokers.Confine(stores.Environment(t)...)
	s.brokers.Start()
	s.brokers.Do("archive", "init")
	s.archive = s.brokers.AwaitBackups("the archive is known", func(status archivecall.Status) error {
		if status.Reading == nil {
			return errors.New("nothing is read back")
		}
		return nil
	}).Archive
	s.client = newClient(t, s.brokers.Addr())
	return s
}

// round damages one object and restores from the next verified restore point. No operator command runs between the
// damage and that point.
func (s *spoiling) round(topic, kind, way string) {
	rig.CreateTopics(s.t, s.client, rig.Topic{Name: topic, Partitions: 1, Replicas: 2})
	s.write(topic)
	point := s.awaitVerified()
	dir := s.dirOf(point, topic)
	for kind == archive.KindPage && len(s.names(dir, kind)) == 0 {
		s.write(topic)
		s.brokers.Do("archive", "point")
	}
	name := s.choose(s.awaitVerified(), dir, kind)
	began := time.Now()
	s.spoil(name, way)
	switch kind {
	case objects.Marker:
		sites.Await(s.t, "the marker is back", func() error {
			_, err := archivestore.Archive{Store: s.store, ID: s.archive}.Marker(s.t.Context())
			return err
		})
	case archive.KindClaim: // Only a claim object's name matters, and the restore points have the same information.
	default:
		s.awaitNamed(name, way)
	}
	named := time.Since(began)
	s.write(topic)
	point = s.awaitVerified()
	s.t.Logf("%s %s: named or put back after %.1f s, and a sound point after %.1f s", kind, way, named.Seconds(),
		time.Since(began).Seconds())
	s.restore(point, topic)
}

func (s *spoiling) write(topic string) {
	value := make([]byte, 4<<10)
	_, _ = s.noise.Read(value) // ChaCha8.Read never fails.
	must(s.t, s.client.ProduceSync(within(s.t), &kgo.Record{Topic: topic, Value: value}).FirstErr())
	s.written[topic] = append(s.written[topic], value)
}

// awaitVerified waits for a verified restore point that began after the call, and returns its name.
func (s *spoiling) awaitVerified() string {
	began := time.Now()
	return s.brokers.AwaitBackups("a new point is sound", func(status archivecall.Status) error {
		// The reported age may date from the start of the status request, so allow a margin.
		if r := status.Reading; r == nil || r.Verified == "" || r.VerifiedAge+500*time.Millisecond > time.Since(began) {
			return fmt.Errorf("%+v, %+v, %+v", r, status.Watch, status.Brokers)
		}
		return nil
	}).Reading.Verified
}

func (s *spoiling) read(point string) *archivestore.ChosenPoint {
	c, err := (&archivestore.Reader{Store: s.store, Clock: env.NewReal().Clock}).Choose(s.t.Context(), archivecall.Choice{Point: point},
		"", nil)
	must(s.t, err)
	return c
}

func (s *spoiling) dirOf(point, topic string) string {
	return path.Join(s.archive, s.read(point).Topic(topic).ID.String(), "0")
}

func (s *spoiling) names(dir, kind string) (names []string) {
	entries, err := s.store.List(s.t.Context(), dir)
	must(s.t, err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name, "."+kind) {
			names = append(names, path.Join(dir, e.Name))
		}
	}
	slices.Sort(names)
	return names
}

// choose returns the name of an object of the given kind that the restore point needs.
func (s *spoiling) choose(point, dir, kind string) string {
	switch kind {
	case objects.Marker:
		return path.Join(s.archive, kind)
	case archive.KindPoint:
		return path.Join(s.archive, archive.PointsDir, point+"."+kind)
	case archive.KindClaim:
		dir = path.Join(s.archive, archive.PointsDir)
	}
	names := s.names(dir, kind)
	return names[len(names)-1]
}

func (s *spoiling) spoil(name, way string) {
	ctx := s.t.Context()
	content, err := s.store.Get(ctx, name, 0, 1<<20)
	must(s.t, err)
	switch way {
	case blockLost:
		s.garage.LoseBlock(s.t, content)
	case emptied:
		must(s.t, s.store.Put(ctx, name, nil))
	case altered:
		content[len(content)/4] ^= 1
		must(s.t, s.store.Put(ctx, name, content))
	case deleted:
		confirmed, err := permit.Confirm(1, 0, 0)
		must(s.t, err)
		allowed, err := permit.ExpiredIn(s.archive, confirmed)
		must(s.t, err)
		must(s.t, s.store.Delete(ctx, allowed, name))
	}
}

func (s *spoiling) awaitNamed(name, way string) {
	s.brokers.AwaitBackups(name+" is named, which was "+way, func(status archivecall.Status) error {
		names := func(n archivecall.PartitionError) bool { return strings.Contains(n.Text, path.Base(name)) }
		if status.Reading == nil || !slices.ContainsFunc(status.Reading.Damage, names) {
			return fmt.Errorf("%+v, %+v", status.Reading, status.Watch)
		}
		return nil
	})
}

func (s *spoiling) restore(point, topic string) {
	as := topic + "-again"
	s.brokers.Do("archive", "restore", "--topic", topic, "--as", as, "--point", point, "--yes")
	records := sites.Read(s.t, s.client, as)[sites.Partition{Topic: as}]
	if !slices.EqualFunc(records, s.written[topic], func(r *kgo.Record, value []byte) bool { return bytes.Equal(r.Value, value) }) {
		s.t.Errorf("point %s has restored %d records of %s, and not the %d that were written", point, len(records), topic,
			len(s.written[topic]))
	}
}

// judgePoints reads every complete restore point that has no reported damage, the way a restore does, but without
// the cluster.
func (s *spoiling) judgePoints() (restorable, named int) {
	var listed struct{ Points []archivecall.PointInfo }
	out, err := s.brokers.Try("archive", "list", "--output", "json")
	must(s.t, errors.Join(err, sites.DecodeFirst(out, &listed)))
	wasRead := map[string]bool{} // keyed by manifest name
	for _, p := range listed.Points {
		switch {
		case p.Error != nil, len(p.Health.Damage) > 0:
			named++
		case p.IsComplete():
			restorable++
			s.readWhole(s.read(p.Point), wasRead)
		}
	}
	if restorable == 0 || named == 0 {
		s.t.Errorf("%d points can be restored, and %d are damaged: this shows nothing", restorable, named)
	}
	return restorable, named
}

func (s *spoiling) readWhole(c *archivestore.ChosenPoint, wasRead map[string]bool) {
	for i := range c.Body.Topics {
		topic := &c.Body.Topics[i]
		part, cursor := topic.Partition(0), c.Archive.Cursor(topic, 0)
		for at := part.From; at < part.To && !wasRead[part.Manifest.Name]; {
			piece, err := cursor.Read(s.t.Context(), at, 1<<20)
			if err != nil {
				s.t.Fatalf("point %s is called complete, with no damage, and %s cannot be read: %v", c.ID, topic.Name, err)
			}
			at = piece.End
		}
		wasRead[part.Manifest.Name] = true
	}
}
