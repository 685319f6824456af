package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/remote"
)

func newMirrors(n *Node) *mirror.Service {
	return mirror.New(mirror.Options{Self: n.dir.Identity().NodeID, Clock: n.o.Env.Clock, Log: n.o.Log, Config: n.o.Config,
		Quorum: n.quorum, Broker: n.broker, Groups: n.coord, Send: n.send, Open: n.openSource})
}

func (n *Node) openSource(properties []config.Setting) (mirror.Source, error) {
	source, err := remote.Open(properties, n.o.Env)
	if err != nil {
		return nil, err
	}
	return source, nil
}

// sayUnusableLinks tells at the start what would show only at a link's first use. The broker serves its own topics anyway.
func (n *Node) sayUnusableLinks() {
	for _, name := range n.o.Config.Links() {
		source, err := n.openSource(n.o.Config.Link(name))
		if err != nil {
			n.o.Log.Error("link cannot be used, and its mirrors are paused", "link", name, "error", err)
			continue
		}
		source.Close()
	}
}

// mirrorStatus is admin.Options.Mirrors.
func (n *Node) mirrorStatus(ctx context.Context, _ string, query url.Values) ([]byte, error) {
	if !n.built.Load() {
		return nil, errors.New("the broker is starting")
	}
	report, err := json.Marshal(n.mirrors.Status(ctx, query.Get("link")))
	if err != nil {
		return nil, fmt.Errorf("encode the status of links: %w", err)
	}
	return report, nil
}
