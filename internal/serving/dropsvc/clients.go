package dropsvc

import (
	"sync"
	"time"

	"holdfast/internal/serving/drop"
)

// recentClients holds the clients that ask for a missing topic, are throttled or are refused. It is not saved, because
// a client that is still in trouble after a restart of the broker shows up again.
type recentClients struct {
	sync.Mutex
	missingTopics drop.MissingTopics
	throttled     drop.ThrottledClients
	refused       drop.RefusedClients
}

// NoteMissingTopic records that a client has asked for the metadata of a topic that does not exist.
func (k *Store) NoteMissingTopic(x drop.MissingTopic) {
	k.recent.Lock()
	defer k.recent.Unlock()
	k.recent.missingTopics.Note(x, k.o.Env.Clock.Now())
}

// NoteThrottling records that a quota has throttled a client.
func (k *Store) NoteThrottling(x drop.Throttling) {
	k.recent.Lock()
	defer k.recent.Unlock()
	k.recent.throttled.Note(x, k.o.Env.Clock.Now())
}

// MissingTopics returns the clients that match the filter and keep asking this broker for a topic that does not exist.
func (k *Store) MissingTopics(f drop.Filter) []drop.MissingTopic {
	k.expireRecentClients()
	k.recent.Lock()
	defer k.recent.Unlock()
	list := k.recent.missingTopics.List(f)
	for i := range list {
		k.addDeletion(&list[i])
	}
	return list
}

// addDeletion notes the latest deletion of a topic with the missing name, if that topic is still kept.
func (k *Store) addDeletion(m *drop.MissingTopic) {
	for t := range k.o.Image().DeletedAs(m.Topic) {
		if t.Deleted != nil && int64(t.Deleted.At) > m.DeletedAt.UnixMilli() {
			m.DeletedAt, m.KeptUntil = time.UnixMilli(int64(t.Deleted.At)).UTC(), time.UnixMilli(int64(t.Deleted.Until)).UTC()
		}
	}
}

func (k *Store) acceptMissingTopics(f drop.Filter) []drop.MissingTopic {
	k.expireRecentClients()
	k.recent.Lock()
	defer k.recent.Unlock()
	return k.recent.missingTopics.Accept(f, k.o.Env.Clock.Now())
}

func (k *Store) acceptedMissing(f drop.Filter) []drop.Writer {
	k.recent.Lock()
	defer k.recent.Unlock()
	return k.recent.missingTopics.Accepted(f)
}

func (k *Store) throttledClients(f drop.Filter) []drop.Throttling {
	k.expireRecentClients()
	k.recent.Lock()
	defer k.recent.Unlock()
	return k.recent.throttled.List(f)
}

func (k *Store) expireRecentClients() {
	k.recent.Lock()
	defer k.recent.Unlock()
	now := k.o.Env.Clock.Now()
	k.recent.missingTopics.Expire(now, func(name string) bool { return k.o.Image().Served().TopicByName(name) != nil })
	k.recent.throttled.Expire(now)
}
