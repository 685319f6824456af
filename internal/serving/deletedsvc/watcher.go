// Package deletedsvc finds the deleted topics that are still in use, and has the controller record them in the metadata.
//
// The evidence comes in two steps, often from different brokers. One broker records that a client has asked for the topic.
// Every broker then checks whether its replicas or its groups show that the topic was active before the deletion. Because both
// are in the metadata, the warning outlasts the client and any broker, and ends with an undelete or a purge.
package deletedsvc

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// activeWithin is how long before its deletion a write or a commit makes a topic count as active.
	activeWithin = time.Hour
	// recheckAfter is how soon a topic without local activity is checked again. A replica may have opened since, or a
	// coordinator may have loaded.
	recheckAfter = time.Minute
	// topicsPerCommand keeps a command far below the size limit.
	topicsPerCommand = 1000
	submitTimeout    = 10 * time.Second
)

// Options holds the dependencies of a Watcher. All fields are required.
type Options struct {
	Clock  clock.Clock
	Log    *slog.Logger
	Image  func() *meta.Image
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	// LastActivity returns the time of the last write or commit that this broker knows in each of the topics. It leaves out a
	// topic of which it knows none.
	LastActivity func([]*meta.Topic) map[kafka.TopicID]kafka.Timestamp
}

// Watcher is safe for concurrent use.
type Watcher struct {
	o     Options
	asked chan struct{}
	// checked has the time of the last check of each topic that was not found active. Only Run uses it.
	checked map[controller.DeletedTopic]time.Time

	mu sync.Mutex
	// pending has the first request for each deleted topic, until the metadata has one.
	pending map[kafka.TopicID]controller.UseOfDeleted
}

// New returns a Watcher, which records nothing in the metadata until Run is called.
func New(o Options) *Watcher {
	return &Watcher{o: o, asked: make(chan struct{}, 1), pending: map[kafka.TopicID]controller.UseOfDeleted{}}
}

// DeletionOf identifies the present deletion of the topic.
func DeletionOf(t *meta.Topic) controller.DeletedTopic {
	return controller.DeletedTopic{ID: t.ID, At: t.Deleted.At}
}

// Unasked returns the deleted topic that had the name last, if no request for it is recorded yet. Otherwise it returns nil.
func Unasked(image *meta.Image, name string) *meta.Topic {
	if image.FeatureLevel() < meta.LevelRelease090 {
		return nil
	}
	for t := range image.DeletedAs(name) {
		if !t.Deleted.Reused && t.Deleted.Use.AskedAt == 0 {
			return t
		}
	}
	return nil
}

// NoteRequest records that a client has asked for a topic that Unasked has returned. It does not block.
func (w *Watcher) NoteRequest(t *meta.Topic, user kafka.Principal, clientID string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending[t.ID].Topic != DeletionOf(t) {
		w.pending[t.ID] = controller.UseOfDeleted{Topic: DeletionOf(t), User: user, ClientID: clientID,
			AskedAt: kafka.Timestamp(w.o.Clock.Now().UnixMilli())}
		clock.Signal(w.asked)
	}
}

// report sends the controller what this broker knows and the metadata lacks. What fails is sent again in a later call.
func (w *Watcher) report(ctx context.Context) {
	w.submit(ctx, w.unrecordedRequests())
	w.submit(ctx, w.findActive())
}

func (w *Watcher) unrecordedRequests() []controller.UseOfDeleted {
	w.mu.Lock()
	defer w.mu.Unlock()
	image := w.o.Image()
	maps.DeleteFunc(w.pending, func(id kafka.TopicID, x controller.UseOfDeleted) bool {
		t := image.TopicByID(id)
		return t == nil || t.Deleted == nil || DeletionOf(t) != x.Topic || t.Deleted.Use.AskedAt != 0
	})
	return slices.SortedFunc(maps.Values(w.pending), func(x, y controller.UseOfDeleted) int {
		return slices.Compare(x.Topic.ID[:], y.Topic.ID[:])
	})
}

// findActive returns the topics that a client has asked for, and that this broker finds to have been active.
func (w *Watcher) findActive() (list []controller.UseOfDeleted) {
	var due []*meta.Topic
	now, checked := w.o.Clock.Now(), map[controller.DeletedTopic]time.Time{}
	for t := range w.o.Image().Held() {
		if t.Deleted == nil || t.Deleted.Use.AskedAt == 0 || t.Deleted.Use.WasActive {
			continue
		}
		at, isKnown := w.checked[DeletionOf(t)]
		if !isKnown || now.Sub(at) >= recheckAfter {
			due, at = append(due, t), now
		}
		checked[DeletionOf(t)] = at
	}
	w.checked = checked
	if len(due) == 0 {
		return nil
	}
	last := w.o.LastActivity(due)
	for _, t := range due {
		if at, isKnown := last[t.ID]; isKnown && at >= t.Deleted.At-kafka.Timestamp(activeWithin.Milliseconds()) {
			list = append(list, controller.UseOfDeleted{Topic: DeletionOf(t), WasActive: true})
		}
	}
	return list
}

func (w *Watcher) submit(ctx context.Context, list []controller.UseOfDeleted) {
	for some := range slices.Chunk(list, topicsPerCommand) {
		limited, cancel := clock.Within(ctx, w.o.Clock, submitTimeout)
		_, err := w.o.Submit(limited, controller.NoteDeletedUse{Topics: some})
		cancel()
		if err != nil {
			w.o.Log.Debug("cannot tell the controller of deleted topics in use; trying again", "error", err)
			return
		}
	}
}

// Acceptance returns the command that ends the warnings about the deleted topics for which `selects` is true, and the topics'
// names.
func Acceptance(image *meta.Image, selects func(name string, u meta.DeletedUse) bool) (c controller.NoteDeletedUse, names []string) {
	for _, t := range image.DeletedTopics() {
		if t.Deleted.Use.IsInUse() && selects(t.PlainName(), t.Deleted.Use) {
			c.Topics = append(c.Topics, controller.UseOfDeleted{Topic: DeletionOf(t), IsAccepted: true})
			names = append(names, t.PlainName())
		}
	}
	return c, names
}
