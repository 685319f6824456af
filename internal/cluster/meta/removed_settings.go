package meta

import (
	"fmt"
	"iter"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// RemovedSetting is a topic setting that a client has removed, and that still keeps the topic's records.
type RemovedSetting struct {
	Key, Value string
	// Until is the cluster time at which the controller releases the setting. The setting stays in force until a
	// metadata record omits it, even if this time has passed.
	Until kafka.Timestamp
}

// RemovedSettings is the metadata record that replaces Topic.Removed. The list is sorted by key, and may be empty.
type RemovedSettings struct {
	ID   kafka.TopicID
	List []RemovedSetting
}

const removedSettingsMax = 100

// Kind implements Record.
func (*RemovedSettings) Kind() Kind { return KindRemovedSettings }

func (*RemovedSettings) version() uint8 { return 1 }

func (r *RemovedSettings) body(dst []byte) []byte {
	dst = bin.AppendUvarint(bin.AppendUUID(dst, r.ID), uint32(len(r.List)))
	for _, s := range r.List {
		dst = bin.AppendString(bin.AppendString(dst, s.Key, true), s.Value, true)
		dst = bin.AppendVarlong(dst, int64(s.Until))
	}
	return dst
}

func decodeRemovedSettings(_ uint8, r *bin.Reader) *RemovedSettings {
	removed, last := &RemovedSettings{ID: kafka.TopicID(r.UUID())}, ""
	for range count(r, removedSettingsMax, 3) {
		s := RemovedSetting{Key: text(r, textMax), Value: text(r, valueMax), Until: kafka.Timestamp(r.Varlong())}
		if r.OK() && s.Key <= last {
			r.Fail(fmt.Errorf("removed setting %q after %q: %w", s.Key, last, errOrder))
		}
		removed.List, last = append(removed.List, s), s.Key
	}
	return removed
}

func (a *applier) applyRemovedSettings(r *RemovedSettings) error {
	t := a.edit(r.ID)
	if t == nil {
		return fmt.Errorf("topic %s: %w", r.ID, errUnknown)
	}
	t.Removed = r.List
	return nil
}

// RemovedValue returns the value of a removed setting that is still in force.
func (t *Topic) RemovedValue(key string) (value string, found bool) {
	for _, s := range t.Removed {
		if s.Key == key {
			return s.Value, true
		}
	}
	return "", false
}

// removingKey returns the topic's key in Image.removing, or "" if it has none.
func removingKey(t *Topic) string {
	if t == nil || t.Deleted != nil || len(t.Removed) == 0 {
		return ""
	}
	return strings.ToLower(t.Dir()) + "/" + t.ID.String()
}

// WithRemovedSettings iterates over the topics that have a removed setting in force.
func (s Served) WithRemovedSettings() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for id := range ordered.Values(s.image.removing) {
			if !yield(s.TopicByID(id)) {
				return
			}
		}
	}
}

// HasRemovedSettings reports whether any topic has a removed setting in force.
func (s Served) HasRemovedSettings() bool { return s.image.removing.Len() > 0 }

// removedText describes the topic's removed settings for Image.String.
func (t *Topic) removedText() (s string) {
	for _, r := range t.Removed {
		s += fmt.Sprintf(" removed %s=%s until %d", r.Key, r.Value, r.Until)
	}
	return s
}
