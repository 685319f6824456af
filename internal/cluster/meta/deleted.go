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

// A deleted topic stays in the image until it is purged, under a name that is invalid for clients. Code that
// iterates over all topics therefore repairs, reassigns and recovers it like any other topic. Client requests are
// answered from Served, which hides deleted topics.

// idSeparator separates a topic name from an appended topic id. It is not allowed in the topic names of clients.
const idSeparator = "~"

// WithID returns the name with the topic id appended. The result is the internal name of a deleted topic, or the
// directory name of a topic whose plain name is taken on disk.
func WithID(name string, id kafka.TopicID) string { return name + idSeparator + id.String() }

// Deletion records when and by whom a topic was deleted, and until when it can be undeleted.
type Deletion struct {
	At, Until kafka.Timestamp
	By        kafka.Principal // By may include a display name; see SplitDisplayName.
	// Reused is true if another topic has used the name since the deletion.
	Reused bool
	// The following fields require LevelEmptyTopics and are encoded in record version 2.

	// Incident is the number of the deletion's entry in the loss ledger, or 0 if it is unknown.
	Incident int64
	// Empty is true once every in-sync replica has reported that the topic never had a record.
	Empty bool
	// Use requires LevelRelease090, and is encoded in record version 3.
	Use DeletedUse
}

// DeletedUse is the evidence that a deleted topic is still needed.
type DeletedUse struct {
	// AskedAt is when a client that may read or write the topic first asked for it after its deletion, or 0 if none has.
	// User and ClientID name that client.
	AskedAt  kafka.Timestamp
	User     kafka.Principal
	ClientID string
	// WasActive is true once a broker has found a write or a commit from the last hour before the deletion.
	WasActive bool
	// IsAccepted is true once an operator has run `producer accept`.
	IsAccepted bool
}

// IsInUse reports whether the topic needs an operator's decision.
func (u DeletedUse) IsInUse() bool { return u.AskedAt != 0 && u.WasActive && !u.IsAccepted }

// displayNameStart separates a principal from a display name. Its no-break space distinguishes it from a parenthesis in
// a principal.
const displayNameStart = "\u00a0("

// JoinDisplayName returns the value to record for the user who deletes a topic. The display name shares the principal's
// field, so that older brokers can store and show it. A name that would not fit into the loss ledger is left out.
func JoinDisplayName(user kafka.Principal, name string) kafka.Principal {
	text := strings.ReplaceAll(string(user), displayNameStart, " (")
	if joined := text + displayNameStart + name + ")"; name != "" && len(joined) <= principalMax {
		text = joined
	}
	return kafka.Principal(text)
}

// SplitDisplayName returns the principal and the display name, if any, in Deletion.By or Attribution.By.
func SplitDisplayName(by kafka.Principal) (kafka.Principal, string) {
	user, name, _ := strings.Cut(string(by), displayNameStart)
	return kafka.Principal(user), strings.TrimSuffix(name, ")")
}

// Lifecycle is a topic's state from deletion and undeletion. It is the zero value for most topics.
type Lifecycle struct {
	Deleted *Deletion // Deleted is nil unless the topic is deleted.
	// HeldUntil is the time until which retention.ms and compaction are suspended, for example after an undelete,
	// or 0 if they are not. The suspension ends only when a metadata record clears this field, not when the time
	// passes.
	HeldUntil kafka.Timestamp
	// Restored is true if the topic was ever undeleted, in which case groups may have committed offsets for it
	// under another name.
	Restored bool
}

// IsHeld reports whether time-based retention and compaction are suspended for the topic.
func (f Lifecycle) IsHeld() bool { return f.Deleted != nil || f.HeldUntil != 0 }

func (f Lifecycle) equal(g Lifecycle) bool {
	sameDeletion := f.Deleted == g.Deleted || f.Deleted != nil && g.Deleted != nil && *f.Deleted == *g.Deleted
	return sameDeletion && f.HeldUntil == g.HeldUntil && f.Restored == g.Restored
}

// TopicLifecycle is the metadata record that changes a topic's name and deletion state. The topic's directories are
// not renamed.
type TopicLifecycle struct {
	ID   kafka.TopicID
	Name string
	Lifecycle
}

// Kind implements Record.
func (*TopicLifecycle) Kind() Kind { return KindTopicFate }

func (t *TopicLifecycle) version() uint8 {
	switch d := t.Deleted; {
	case d != nil && d.Use != DeletedUse{}:
		return 3
	case d != nil && (d.Incident != 0 || d.Empty):
		return 2
	}
	return 1
}

func (t *TopicLifecycle) body(dst []byte) []byte {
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
	if t.version() >= 2 {
		dst = bin.AppendUvarlong(dst, uint64(t.Deleted.Incident))
		dst = bin.AppendBool(dst, t.Deleted.Empty)
	}
	if t.version() >= 3 {
		u := t.Deleted.Use
		dst = bin.AppendVarlong(dst, int64(u.AskedAt))
		dst = bin.AppendString(bin.AppendString(dst, string(u.User), true), u.ClientID, true)
		dst = bin.AppendBool(bin.AppendBool(dst, u.WasActive), u.IsAccepted)
	}
	return dst
}

func decodeTopicLifecycle(version uint8, r *bin.Reader) *TopicLifecycle {
	t := &TopicLifecycle{ID: kafka.TopicID(r.UUID()), Name: text(r, textMax)}
	t.HeldUntil, t.Restored = kafka.Timestamp(r.Varlong()), flag(r)
	if flag(r) {
		t.Deleted = &Deletion{At: kafka.Timestamp(r.Varlong()), Until: kafka.Timestamp(r.Varlong()),
			By: kafka.Principal(text(r, textMax)), Reused: flag(r)}
		if version >= 2 {
			t.Deleted.Incident = natural(r)
			t.Deleted.Empty = flag(r)
		}
		if version >= 3 {
			t.Deleted.Use = DeletedUse{AskedAt: kafka.Timestamp(r.Varlong()), User: kafka.Principal(text(r, textMax)),
				ClientID: text(r, textMax), WasActive: flag(r), IsAccepted: flag(r)}
		}
	}
	if r.OK() && t.version() != version {
		r.Fail(errValue)
	}
	return t
}

// Dir returns the name on which the topic's partition directories are based. It never changes.
func (t *Topic) Dir() string { return cmp.Or(t.Directory, t.Name) }

// PlainName returns the topic name as clients know it, without the id suffix that a deleted topic has.
func (t *Topic) PlainName() string {
	name, _, _ := strings.Cut(t.Name, idSeparator)
	return name
}

// lifecycleText describes the topic's directory name and deletion state for text dumps of an image. It is empty for
// most topics.
func (t *Topic) lifecycleText() (s string) {
	if t.Directory != "" {
		s += " in " + t.Directory
	}
	if d := t.Deleted; d != nil {
		s += fmt.Sprintf(" deleted at %d by %q until %d reused %t", d.At, d.By, d.Until, d.Reused)
		if d.Incident != 0 || d.Empty {
			s += fmt.Sprintf(" incident %d empty %t", d.Incident, d.Empty)
		}
		if u := d.Use; u != (DeletedUse{}) {
			s += fmt.Sprintf(" asked at %d by %q as %q active %t accepted %t", u.AskedAt, u.User, u.ClientID, u.WasActive, u.IsAccepted)
		}
	}
	if t.Restored {
		s += fmt.Sprintf(" restored, held until %d", t.HeldUntil)
	}
	return s
}

func (a *applier) applyTopicLifecycle(r *TopicLifecycle) error {
	t := a.edit(r.ID)
	if t == nil {
		return fmt.Errorf("topic %s: %w", r.ID, errUnknown)
	}
	if r.Name == "" || (r.Deleted != nil) != strings.Contains(r.Name, idSeparator) {
		return fmt.Errorf("topic %s as %q: %w", r.ID, r.Name, errValue)
	}
	t.Lifecycle = r.Lifecycle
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
	for n := range t.Partitions { // Partitions are indexed by topic name, so a rename changes all of them.
		a.note(t.ID, kafka.PartitionIndex(n))
	}
	return nil
}

// TopicTotals counts a set of topics, their partitions and their replicas.
type TopicTotals struct {
	Topics, Partitions, Replicas int
}

// DeletedTotals returns the totals of the topics that are deleted but not yet purged.
func (i *Image) DeletedTotals() TopicTotals { return i.deleted }

// oddKey returns the topic's key in Image.odd, which indexes topics that are deleted, have retention suspended
// or use a special directory name. It returns "" for all other topics.
func oddKey(t *Topic) string {
	if t == nil || t.Directory == "" && !t.IsHeld() {
		return ""
	}
	return strings.ToLower(t.Dir()) + "/" + t.ID.String()
}

// indexLifecycles updates Image.odd, Image.removing and the count of deleted topics for the changed topics.
func (a *applier) indexLifecycles() {
	var changes, removing []ordered.Change[string, kafka.TopicID]
	for id, t := range a.topics {
		old := a.old.TopicByID(id)
		// A topic's directory name never changes, so one of the two keys is empty.
		if was, is := oddKey(old), oddKey(t); was != is {
			changes = append(changes, ordered.Change[string, kafka.TopicID]{Key: was + is, Value: id, Gone: is == ""})
		}
		if was, is := removingKey(old), removingKey(t); was != is {
			removing = append(removing, ordered.Change[string, kafka.TopicID]{Key: was + is, Value: id, Gone: is == ""})
		}
		if old != nil && old.Deleted != nil {
			a.next.deleted.Topics--
		}
		if t != nil && t.Deleted != nil {
			a.next.deleted.Topics++
		}
	}
	a.next.odd = ordered.With(a.next.odd, changes)
	a.next.removing = ordered.With(a.next.removing, removing)
}

// Held iterates over the topics whose retention is suspended, which includes deleted and recently undeleted topics.
func (i *Image) Held() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for id := range ordered.Values(i.odd) {
			if t := i.TopicByID(id); t.IsHeld() && !yield(t) {
				return
			}
		}
	}
}

// DeletedTopics returns the topics that are deleted but not yet purged, ordered by deletion time.
func (i *Image) DeletedTopics() []*Topic {
	list := slices.DeleteFunc(slices.Collect(i.Held()), func(t *Topic) bool { return t.Deleted == nil })
	slices.SortStableFunc(list, func(a, b *Topic) int { return cmp.Compare(a.Deleted.At, b.Deleted.At) })
	return list
}

// DeletedAs iterates over the deleted topics that had the given name. It does not allocate.
func (i *Image) DeletedAs(name string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) { i.eachDeletedAs(name, yield) }
}

func (i *Image) eachDeletedAs(name string, yield func(*Topic) bool) {
	at := ordered.SeekFunc(i.topics, func(other string) bool { // The key name+idSeparator would be allocated.
		rest, hasName := strings.CutPrefix(other, name)
		return other > name && (!hasName || rest >= idSeparator)
	})
	for {
		other, t, ok := at.Next()
		if rest, hasName := strings.CutPrefix(other, name); !ok || !hasName || !strings.HasPrefix(rest, idSeparator) || !yield(t) {
			return
		}
	}
}

// IsDirectoryTaken reports whether a topic with a different name uses `name` for its partition directories. The
// comparison ignores case, as macOS file systems do.
func (i *Image) IsDirectoryTaken(name string) bool {
	prefix := strings.ToLower(name) + "/"
	first := ordered.Seek(i.odd, prefix)
	key, _, found := first.Next()
	return found && strings.HasPrefix(key, prefix)
}

// Served is the view of an image's topics that clients see. It hides deleted topics.
type Served struct{ image *Image }

// Served returns the view of the image's topics that hides deleted topics.
func (i *Image) Served() Served { return Served{i} }

func unlessDeleted(t *Topic) *Topic {
	if t == nil || t.Deleted != nil {
		return nil
	}
	return t
}

// TopicByName returns the topic, or nil if it does not exist or is deleted.
func (s Served) TopicByName(name string) *Topic { return unlessDeleted(s.image.TopicByName(name)) }

// TopicByID returns the topic, or nil if it does not exist or is deleted.
func (s Served) TopicByID(id kafka.TopicID) *Topic { return unlessDeleted(s.image.TopicByID(id)) }

// Topics returns the topics that are not deleted, sorted by name.
func (s Served) Topics() []*Topic {
	return slices.DeleteFunc(s.image.Topics(), func(t *Topic) bool { return t.Deleted != nil })
}

// TopicCount returns the number of topics that are not deleted.
func (s Served) TopicCount() int { return s.image.TopicCount() - s.image.deleted.Topics }
