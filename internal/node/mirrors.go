package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/admin"
)

func newMirrors(n *Node) *mirrorsvc.Service {
	return mirrorsvc.New(mirrorsvc.Options{Self: n.dir.Identity().NodeID, Clock: n.o.Env.Clock, Log: n.o.Log, Config: n.o.Config,
		Quorum: n.quorum, Broker: n.broker, Groups: n.coord, Send: n.send, Open: n.openSource, Faults: n.plant.mirror(),
		Schemas:        n.schemas.service.AsBroker,
		Restored:       func(link string) (mirrorsvc.Records, error) { return n.restorer.Source(link) },
		IsStoreFailing: func() bool { return n.archiver.IsStoreFailing() },
		Clean:          func(p *partition.Partition) { n.cleaner.Watch(p) }})
}

func (n *Node) openSource(properties []config.Setting) (mirrorsvc.Source, error) {
	source, err := mirrorclient.Open(properties, n.o.Env)
	if err != nil {
		return nil, err
	}
	return source, nil
}

// logUnusableLinks logs, at startup, the configuration errors of mirror links, which would otherwise show only when
// a link is first used. The broker serves its own topics regardless.
func (n *Node) logUnusableLinks() {
	for _, name := range n.o.Config.Links() {
		source, err := n.openSource(n.o.Config.Link(name))
		if err != nil {
			n.o.Log.Error("link cannot be used, and its mirrors are paused", "link", name, "error", err)
			continue
		}
		source.Close()
	}
}

// mirrorStatus returns the status of the mirror links as JSON. It implements admin.Options.Mirrors.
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

// fillLinks adds this broker's status of each mirror link to the view.
func (n *Node) fillLinks(image *meta.Image, v *admin.View) {
	for l := range image.ClusterLinks() {
		shown := admin.Link{Status: n.mirrors.Outline(image, l), Work: n.mirrors.BrokerStatus(l.Name), Names: map[kafka.TopicID]string{}}
		if watch, keeps := n.mirrors.ControllerStatus(l.Name); keeps {
			shown.Controller = &watch
		}
		for _, p := range shown.Work.Partitions {
			if t := image.Served().TopicByID(p.ID); t != nil {
				shown.Names[p.ID] = t.Name
			}
		}
		v.Links = append(v.Links, shown)
	}
}

// followsSubject reports whether the mirror link copies the schema subject. It implements
// schemastoresvc.Options.IsFollowed.
func (n *Node) followsSubject(link, subject string) bool {
	return n.mirrors.FollowsSubject(link, subject)
}
