package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
)

func TestDeletedUse_Golden(t *testing.T) {
	use := meta.DeletedUse{AskedAt: 1234567899999, User: "User:bob", ClientID: "checkout", WasActive: true}
	deletion := meta.Deletion{At: 1234567890123, Until: 1234654290123, By: "User:alice", Use: use}
	golden(t, "use", map[string]meta.Record{"topic-deleted": &meta.TopicLifecycle{ID: topicID(3),
		Name: meta.WithID("reply", topicID(3)), Lifecycle: meta.Lifecycle{Deleted: &deletion}}})
}
