package meta

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// A deleted topic stays in the image until it is purged, under a name that no client can give a topic. So whatever goes
// over all topics repairs, moves and recovers it like any other. Clients get their answers from Served.

// idMark stands between a name and an id. No topic of a client has it in its name.
const idMark = "~"

// WithID is the name of a deleted topic, and the directory name of a topic whose own is taken.
func WithID(name string, id kafka.TopicID) string { return name + idMark + id.String() }

// Deletion is when a topic was deleted, and until when it can come back.
type Deletion struct {
	At, Until kafka.Timestamp
	By        kafka.Principal
	// Reused: another topic has had its name since.
	Reused bool
}

// Fate is what deleting and undeleting have left on a topic. For most it is the zero value.
type Fate struct {
	Deleted *Deletion // nil: it is not
	// HeldUntil is when retention.ms and compaction go on after an undelete; 0: they do. A record ends it, not the time.
	HeldUntil kafka.Timestamp
	// Restored: it was undeleted once, so its groups may have offsets under another name.
	Restored bool
}

// IsHeld reports whether the topic is spared retention by age and compaction.
func (f Fate) IsHeld() bool { return f.Deleted != nil || f.HeldUntil != 0 }

func (f Fate) equal(g Fate) bool {
	sameDeletion := f.Deleted == g.Deleted || f.Deleted != nil && g.Deleted != nil && *f.Deleted == *g.Deleted
	return sameDeletion && f.HeldUntil == g.HeldUntil && f.Restored == g.Restored
}

// TopicFate gives a topic another name and fate. Its directories stay where they are.
type TopicFate struct {
	ID   kafka.TopicID
	Name string
	Fate
}

// Kind implements Record.
func (*TopicFate) Kind() Kind { return KindTopicFate }

func (*TopicFate) version() uint8 { return 1 }

func (t *TopicFate) body(dst []byte) []byte {
	dst = bin.AppendString(bin.AppendUUID(dst, t.ID), t.Name, true)
	dst = bin.AppendVarlong(dst, int64(t.HeldUntil))
	dst = bin.AppendBool(dst, t.Restored)
	dst = bin.AppendBool(dst, t.Deleted != nil)
	if d := t.Deleted; d != nil {
		dst = bin.AppendVarlong(dst, int64(d.At))
		dst = bin.AppendVarlong(dst, int64(d.Until))
		dst = bin.AppendString(dst, string(d.By), true)
		dst = bin.AppendBool(dst, d.Reused)
	}
	return dst
}

func decodeTopicFate(r *bin.Reader) *TopicFate {
	t := &TopicFate{ID: kafka.TopicID(r.UUID()), Name: text(r, textMax)}
	t.HeldUntil, t.Restored = kafka.Timestamp(r.Varlong()), flag(r)
	if flag(r) {
		t.Deleted = &Deletion{At: kafka.Timestamp(r.Varlong()), Until: kafka.Timestamp(r.Varlong()),
			By: kafka.Principal(text(r, textMax)), Reused: flag(r)}
	}
	return t
}

// Dir is what the directories of the topic's partitions are named after. It never changes.
func (t *Topic) Dir() string { return cmp.Or(t.Directory, t.Name) }

// PlainName is the name that clients know the topic by, or knew it by until it was deleted.
func (t *Topic) PlainName() string {
	name, _, _ := strings.Cut(t.Name, idMark)
	return name
}

// fateText is for pictures; empty for most topics.
func (t *Topic) fateText() (s string) {
	if t.Directory != "" {
		s += " in " + t.Directory
	}
	if d := t.Deleted; d != nil {
		s += fmt.Sprintf(" deleted at %d by %q until %d reused %t", d.At, d.By, d.Until, d.Reused)
	}
	if t.Restored {
		s += fmt.Sprintf(" restored, held until %d", t.HeldUntil)
	}
	return s
}

func (a *applier) applyTopicFate(r *TopicFate) error {
	t := a.edit(r.ID)
	if t == nil {
		return fmt.Errorf("topic %s: %w", r.ID, errUnknown)
	}
	if r.Name == "" || (r.Deleted != nil) != strings.Contains(r.Name, idMark) {
		return fmt.Errorf("topic %s as %q: %w", r.ID, r.Name, errValue)
	}
	t.Fate = r.Fate
	if r.Name == t.Name {
		return nil
	}
	if a.topicNamed(r.Name) != nil {
		return fmt.Errorf("topic %q: %w", r.Name, errDuplicate)
	}
	a.names[t.Name] = nil
	if t.Directory = t.Dir(); t.Directory == r.Name {
		t.Directory = ""
	}
	t.Name = r.Name
	a.put(t)
	for n := range t.Partitions { // they are indexed by its name
		a.note(t.ID, kafka.PartitionIndex(n))
	}
	return nil
}

// Volume is how much of the cluster some topics take.
type Volume struct {
	Topics, Partitions, Replicas int
}

// DeletedVolume is that of the deleted topics.
func (i *Image) DeletedVolume() Volume { return i.deleted }

// oddKey is where Image.odd has a topic; empty: it has no place there.
func oddKey(t *Topic) string {
	if t == nil || t.Directory == "" && !t.IsHeld() {
		return ""
	}
	return strings.ToLower(t.Dir()) + "/" + t.ID.String()
}

// indexFates brings Image.odd and the number of deleted topics up to date.
func (a *applier) indexFates() {
	var changes []ordered.Change[string, kafka.TopicID]
	for id, t := range a.topics {
		old := a.old.TopicByID(id)
		if was, is := oddKey(old), oddKey(t); was != is { // the directory never changes: one of them is empty
			changes = append(changes, ordered.Change[string, kafka.TopicID]{Key: was + is, Value: id, Gone: is == ""})
		}
		if old != nil && old.Deleted != nil {
			a.next.deleted.Topics--
		}
		if t != nil && t.Deleted != nil {
			a.next.deleted.Topics++
		}
	}
	a.next.odd = ordered.With(a.next.odd, changes)
}

// Held goes over the topics that are deleted, or held after an undelete.
func (i *Image) Held() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for id := range ordered.Values(i.odd) {
			if t := i.TopicByID(id); t.IsHeld() && !yield(t) {
				return
			}
		}
	}
}

// DeletedTopics lists them, the first that was deleted first.
func (i *Image) DeletedTopics() []*Topic {
	list := slices.DeleteFunc(slices.Collect(i.Held()), func(t *Topic) bool { return t.Deleted == nil })
	slices.SortStableFunc(list, func(a, b *Topic) int { return cmp.Compare(a.Deleted.At, b.Deleted.At) })
	return list
}

// DeletedAs goes over the deleted topics that had a name.
func (i *Image) DeletedAs(name string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for other, t := range ordered.From(i.topics, name+idMark) {
			if !strings.HasPrefix(other, name+idMark) || !yield(t) {
				return
			}
		}
	}
}

// IsDirectoryTaken reports whether a topic of another name has its directories under this one. Case does not count, as on macOS.
func (i *Image) IsDirectoryTaken(name string) bool {
	prefix := strings.ToLower(name) + "/"
	first := ordered.Seek(i.odd, prefix)
	key, _, found := first.Next()
	return found && strings.HasPrefix(key, prefix)
}

// Served are the topics of an image that clients may know of: all but the deleted ones.
type Served struct{ image *Image }

// Served are those of this image.
func (i *Image) Served() Served { return Served{i} }

func unlessDeleted(t *Topic) *Topic {
	if t == nil || t.Deleted != nil {
		return nil
	}
	return t
}

// TopicByName returns the topic, nil when there is none.
func (s Served) TopicByName(name string) *Topic { return unlessDeleted(s.image.TopicByName(name)) }

// TopicByID returns the topic, nil when there is none.
func (s Served) TopicByID(id kafka.TopicID) *Topic { return unlessDeleted(s.image.TopicByID(id)) }

// Topics lists them in the order of their names.
func (s Served) Topics() []*Topic {
	return slices.DeleteFunc(s.image.Topics(), func(t *Topic) bool { return t.Deleted != nil })
}

// TopicCount is how many they are.
func (s Served) TopicCount() int { return s.image.TopicCount() - s.image.deleted.Topics }
