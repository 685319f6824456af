package connect

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/platform/vnet"
)

// HealthEvery is the pause between two questions of --wait.
const HealthEvery = 200 * time.Millisecond

// metadataTries is how often a client is asked again that has found nobody, although one
// listens.
const metadataTries = 10

func (a *App) someListens() bool {
	c, err := a.ClientConfig()
	return err == nil && slices.ContainsFunc(c.Brokers, Listens)
}

// Metadata asks for that of the cluster, past brokers that are down. It has all topics unless some are named.
func (a *App) Metadata(ctx context.Context, adm *kadm.Client, topics ...string) (kadm.Metadata, error) {
	m, err := adm.Metadata(ctx, topics...)
	for range metadataTries {
		if !errors.Is(err, errAside) && (!vnet.IsRefused(err) || !a.someListens()) {
			break
		}
		m, err = adm.Metadata(ctx, topics...) // the client asked one that is down
	}
	return m, err
}
