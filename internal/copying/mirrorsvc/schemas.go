package mirrorsvc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorrounds"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

const (
	// quickCheckEvery is how often the source's registry is checked for new schema ids, so a schema may arrive
	// about this much later than its first record. Records do not wait for their schemas: an unavailable registry
	// would stop the copy, and a schema can be obtained again later, while a record cannot.
	quickCheckEvery = 500 * time.Millisecond
	// pauseFactor makes the pause after a full schema copy at least this many times as long as the copy took, so
	// that a large registry is not read constantly.
	pauseFactor = 4
	// problemsShown is the maximum number of schema problems per cause that a status lists.
	problemsShown = 10
)

// schemaCopier runs on the active controller and copies the schemas of one link. It keeps copying schema ids after
// the promotion, because a source that comes back has the ids that its last records use.
type schemaCopier struct {
	s      *Service
	name   string
	wanted chan struct{}

	// Only the goroutine that calls work uses the fields up to mu.
	registry   Registry
	reader     schemacopy.Reader
	follower   schemacopy.Syncer
	lastStored *schemacopy.Snapshot
	dueAt      time.Time // when the next full copy is due

	mu       sync.Mutex
	isWanted bool
	found    mirrorcall.Schemas
	foundAt  time.Time     // start time of the copy that produced `found`
	ended    chan struct{} // closed and replaced whenever a full copy ends
	readAt   time.Time
	failedAt time.Time
}

func newSchemaCopier(s *Service, name string) *schemaCopier {
	return &schemaCopier{s: s, name: name, wanted: make(chan struct{}, 1), ended: make(chan struct{}),
		found: mirrorcall.Schemas{State: mirrorcall.RegistryUnknown},
		follower: schemacopy.Syncer{Here: s.o.Schemas, Link: name, Cluster: s.o.Quorum.Image().ClusterID().String(),
			RoleOf: func(subject string) schemacopy.SubjectRole { return s.subjectRole(name, subject) }}}
}

// work copies schemas once, with either a quick check for new ids or a full copy, and returns how long to wait
// before the next call.
func (c *schemaCopier) work(ctx context.Context) time.Duration {
	began := c.s.o.Clock.Now()
	c.mu.Lock()
	found, isWanted := c.found, c.isWanted
	c.isWanted = false
	c.mu.Unlock()
	if !isWanted && c.lastStored != nil && began.Before(c.dueAt) {
		there, err := c.reader.Read(ctx, schemacopy.Quick)
		if err == nil && there != c.lastStored {
			_, err = c.store(ctx, there)
		}
		if err == nil { // A failed quick check falls through to a full copy, because only a full copy updates the status.
			return max(quickCheckEvery, c.s.o.Clock.Since(began))
		}
	}
	err := c.copyAll(ctx, &found)
	if err != nil {
		c.lastStored, found.Problems = nil, []mirrorsource.Error{*mirrorsource.Errorf(mirrorcall.SchemasUnread, "%.500v", err)}
	}
	c.publish(found, began)
	rest := max(RoundEvery, pauseFactor*c.s.o.Clock.Since(began))
	switch c.dueAt = c.s.o.Clock.Now().Add(rest); {
	case !c.s.isCopying(c.s.o.Quorum.Image(), c.name):
		return RoundEvery
	case err != nil:
		return retryAfter
	case c.lastStored == nil:
		return RoundEvery
	}
	return quickCheckEvery
}

func (c *schemaCopier) copyAll(ctx context.Context, found *mirrorcall.Schemas) error {
	from, err := c.s.source(c.name)
	if err != nil {
		return err
	}
	if c.registry = from.Registry(c.s.sourceID(c.name)); c.registry.Call == nil {
		*found = mirrorcall.Schemas{State: mirrorcall.RegistryOff}
		return nil
	}
	c.reader.From, found.URL = c.registry.Call, c.registry.URL
	there, err := c.reader.Read(ctx, schemacopy.Thorough)
	switch {
	case errors.Is(err, schemacopy.ErrNoRegistry):
		c.lastStored, *found = nil, mirrorcall.Schemas{State: mirrorcall.RegistryNone}
		return nil
	case err != nil:
		return fmt.Errorf("read the source's registry: %w", err)
	}
	found.State, found.IDs = mirrorcall.RegistryFollowed, len(there.Schemas)
	found.Problems, err = c.store(ctx, there)
	found.OtherSettings = c.follower.OtherGlobalSettings(there)
	return err
}

func (c *schemaCopier) store(ctx context.Context, there *schemacopy.Snapshot) (problems []mirrorsource.Error, _ error) {
	obstacles, err := c.follower.Sync(ctx, there)
	if err != nil {
		return nil, fmt.Errorf("store the schemas here: %w", err)
	}
	c.lastStored = there
	texts := map[mirrorsource.Cause][]string{}
	for _, o := range obstacles {
		texts[causeOfObstacle(o)] = append(texts[causeOfObstacle(o)], o.Text)
	}
	if there.Hidden > 0 && !c.registry.MayHide {
		texts[mirrorcall.SchemasHidden] = []string{fmt.Sprintf("the source hides %s from the link's user",
			units.PluralAs(there.Hidden, "subject or id", "subjects or ids"))}
	}
	for _, cause := range []mirrorsource.Cause{mirrorcall.SchemasUnread, mirrorcall.SchemasHidden, mirrorcall.SchemasRefused,
		mirrorcall.SubjectsDiffer} {
		list := texts[cause]
		if len(list) > problemsShown {
			list = append(list[:problemsShown], fmt.Sprintf("%d more are not taken", len(list)-problemsShown))
		}
		for _, text := range list {
			problems = append(problems, mirrorsource.Error{Cause: cause, Text: clipText(text)})
		}
	}
	return problems, nil
}

func causeOfObstacle(o schema.Obstacle) mirrorsource.Cause {
	switch {
	case o.Cause == schemacopy.Unread:
		return mirrorcall.SchemasUnread
	case o.ID != 0 || o.Cause == schema.Unsupported:
		return mirrorcall.SchemasRefused
	}
	return mirrorcall.SubjectsDiffer
}

func (c *schemaCopier) publish(found mirrorcall.Schemas, began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if gap := found.Gap(); gap != nil && gap.Cause == mirrorcall.SchemasUnread {
		c.failedAt = cmp.Or(c.failedAt, began)
	} else {
		c.readAt, c.failedAt = began, time.Time{}
	}
	close(c.ended)
	c.found, c.foundAt, c.ended = found, began, make(chan struct{})
}

func (c *schemaCopier) status() mirrorcall.Schemas {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := c.found
	if found.Read = mirrorcall.Never; !c.readAt.IsZero() {
		found.Read = c.s.o.Clock.Since(c.readAt)
	}
	if !c.failedAt.IsZero() {
		found.Failing = c.s.o.Clock.Since(c.failedAt)
	}
	return found
}

// await returns the result of a full schema copy that began after `since`, and triggers a copy if necessary. A copy
// that had already failed before this call is repeated.
func (c *schemaCopier) await(ctx context.Context, since time.Time) (mirrorcall.Schemas, error) {
	c.mu.Lock()
	isDone := c.foundAt.After(since) && c.found.Gap() == nil
	c.isWanted = c.isWanted || !isDone
	ended := c.ended
	c.mu.Unlock()
	for clock.Signal(c.wanted); !isDone; {
		select {
		case <-ctx.Done():
			return mirrorcall.Schemas{}, mirrorsource.Errorf(mirrorcall.SchemasUnread, "the schemas are still being copied")
		case <-ended:
		}
		c.mu.Lock()
		isDone, ended = !c.foundAt.Before(since), c.ended
		c.mu.Unlock()
	}
	return c.status(), nil
}

// copySchemas runs the CopySchemas step of a sync round. An unreadable registry fails the round, so that the
// replication lag of the previous round stays in force if the source is going down. A persistent failure is listed
// as an omission instead, because committed offsets must keep being copied.
func (k *linkController) copySchemas(ctx context.Context, r *mirrorrounds.Round) error {
	k.updateStatus(func(w *mirrorcall.ControllerStatus) {
		w.WaitsFor = []mirrorcall.Note{topicNote(kafka.SchemasTopic,
			mirrorsource.Errorf(mirrorsource.Failed, "the schemas are being copied"))}
	})
	found, err := k.schemas.await(ctx, k.s.o.Clock.Now())
	switch gap := found.Gap(); {
	case err != nil:
		return err
	case gap != nil && gap.Cause == mirrorcall.SchemasUnread && found.Failing < mirrorcall.GracePeriod:
		return gap
	}
	r.SetSchemaGap(found.Gap())
	return nil
}

// awaitSchemas waits for a recent schema copy, but returns before the caller's timeout. The copy continues in the
// background, and a later call gets its result.
func (s *Service) awaitSchemas(ctx context.Context, call mirrorcall.Call) (mirrorcall.Schemas, error) {
	k := s.controllerOf(call.Link)
	if k == nil {
		return mirrorcall.Schemas{}, s.errNotController()
	}
	ctx, cancel := clock.Within(ctx, s.o.Clock, requestTimeout/4)
	defer cancel()
	return k.schemas.await(ctx, s.o.Clock.Now().Add(-max(0, call.Schemas.Within)))
}
