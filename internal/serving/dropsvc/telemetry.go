package dropsvc

import (
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/telemetry"
)

// Push is the payload of a PushTelemetry request (KIP-714), with the identity of its sender.
type Push struct {
	drop.Writer // The Topic field is not set.
	drop.Client
	Connection uint64
	Metrics    []byte
	// MayWrite reports whether the user may write to the topic. For the empty name, it reports whether the user may
	// write to any topic.
	MayWrite func(topic string) bool
}

// NotePush counts the sends that a client reports as failed in its telemetry.
func (k *Store) NotePush(p Push) {
	if len(p.Metrics) == 0 { // Consumers push no producer metrics.
		return
	}
	if len(p.Metrics) > telemetry.BytesMax || !k.admits(&p) {
		k.unreadPushes.Add(1)
		return
	}
	failed, err := telemetry.Failed(p.Metrics)
	if err != nil {
		k.unreadPushes.Add(1)
		return
	}
	if failed.InTransactions {
		p.Delivery = drop.Transactional
	}
	for topic, sends := range failed.ByTopic {
		w := p.Writer
		if k.o.Image().Served().TopicByName(topic) != nil {
			w.Topic = topic
		}
		authorized := p.MayWrite(w.Topic)
		k.with(func(b *drop.Tracker) { b.NoteReport(w, p.Client, authorized, sends, k.o.Env.Clock.Now()) })
	}
}

func (k *Store) admits(p *Push) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.budget.Admits(string(drop.OwnerOf(p.Writer, p.Client)), p.Connection, len(p.Metrics), k.o.Env.Clock.Now())
}

// UnreadPushes returns the number of telemetry pushes that were ignored because they were too large, too frequent
// or malformed.
func (k *Store) UnreadPushes() int64 { return k.unreadPushes.Load() }
