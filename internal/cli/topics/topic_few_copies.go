package topics

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// copiesWarner tells of topics that get too few copies. The broker knows best, because it applies
// the defaults and counts brokers that are down; older ones and Apache Kafka say nothing.
type copiesWarner struct {
	a       *App
	adm     *kadm.Client
	ownSaid bool
}

// created warns of a new topic. factor and settings are what was asked for.
func (w *copiesWarner) created(ctx context.Context, r kadm.CreateTopicResponse, factor int16, settings map[string]*string) {
	_, asked := settings[minISRKey]
	switch {
	case r.Err != nil:
	case asked && strings.HasPrefix(r.ErrMessage, minISRKey): // warnCosts has said it
	case r.ErrMessage != "":
		w.a.Talk("warning: %s: %s", r.Topic, r.ErrMessage)
	case (factor == 1 || r.ReplicationFactor == 1) && !w.ownSaid:
		w.ownSaid = true
		if brokers, err := w.adm.ListBrokers(ctx); err == nil {
			w.a.warnOneCopy(len(brokers))
		}
	}
}

// warnOfGrown passes on the broker's warning about a topic that gets more partitions.
func warnOfGrown(a *App, r kadm.CreatePartitionsResponse) {
	if r.Err == nil && r.ErrMessage != "" {
		a.Talk("warning: %s: %s", r.Topic, r.ErrMessage)
	}
}
