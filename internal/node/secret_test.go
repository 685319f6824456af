package node

import (
	"log/slog"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// A broker with a listener generates its own secret only in the container image, and only if no other brokers would
// have to share the secret.
func TestFindSecret_IsDrawnInTheImageForABrokerAlone(t *testing.T) {
	for _, c := range []struct {
		file      string
		bootstrap []string
		drawn     bool
	}{
		{config.ImageSecret, nil, true},
		{config.ImageSecret, []string{"a:1"}, false},
		{"/home/broker.secret", nil, false},
	} {
		e := env.NewReal()
		e.FS = vfs.NewMem(1)
		settings := &config.Broker{Doors: config.Doors{Listeners: []config.Listener{{}}}, Cluster: config.Cluster{Bootstrap: c.bootstrap}}
		n := &Node{o: Options{Env: e, Config: settings, UserSecret: c.file, Log: slog.New(slog.DiscardHandler)}}
		if secret, _, err := n.findSecret(t.Context()); secret.IsZero() == c.drawn {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
