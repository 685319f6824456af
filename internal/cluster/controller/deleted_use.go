package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// NoteDeletedUse is the command that adds to the evidence that deleted topics are still needed. It leaves out a topic that was
// undeleted, purged or deleted again since the broker saw it.
type NoteDeletedUse struct {
	Topics []UseOfDeleted `json:"Topics"`
}

// UseOfDeleted is what a broker has learned about one deletion. The fields are those of meta.DeletedUse, and a zero value
// changes nothing.
type UseOfDeleted struct {
	Topic      DeletedTopic    `json:"Topic"`
	AskedAt    kafka.Timestamp `json:"AskedAt,omitzero"`
	User       kafka.Principal `json:"User,omitzero"`
	ClientID   string          `json:"ClientID,omitzero"`
	WasActive  bool            `json:"WasActive,omitzero"`
	IsAccepted bool            `json:"IsAccepted,omitzero"`
}

// addedTo returns the evidence `u` with the news added. The first client that has asked stays the one that is named.
func (x UseOfDeleted) addedTo(u meta.DeletedUse) meta.DeletedUse {
	if u.AskedAt == 0 && x.AskedAt != 0 {
		u.AskedAt, u.User, u.ClientID = x.AskedAt, kafka.Principal(clip(string(x.User))), clip(x.ClientID)
	}
	u.WasActive = u.WasActive || x.WasActive
	u.IsAccepted = u.IsAccepted || x.IsAccepted
	return u
}

func (c NoteDeletedUse) decide(d *decision) (Reply, error) {
	if d.image.FeatureLevel() < meta.LevelRelease090 {
		return Reply{}, nil
	}
	uses := map[kafka.TopicID]meta.DeletedUse{} // The command may name a topic twice.
	for _, x := range c.Topics {
		t := d.image.TopicByID(x.Topic.ID)
		if t == nil || t.Deleted == nil || t.Deleted.At != x.Topic.At {
			continue
		}
		before, isRepeated := uses[t.ID]
		if !isRepeated {
			before = t.Deleted.Use
		}
		state, deletion := t.Lifecycle, *t.Deleted
		deletion.Use = x.addedTo(before)
		state.Deleted = &deletion
		uses[t.ID] = deletion.Use
		if deletion.Use != before {
			d.emit(&meta.TopicLifecycle{ID: t.ID, Name: t.Name, Lifecycle: state})
		}
	}
	return Reply{}, nil
}
