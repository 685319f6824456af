package api

// This file handles deleted topics that are still in use: it notes the clients that ask for one, tells a group's deleted topics,
// and accepts the warning.

import (
	"context"
	"slices"
	"strings"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/deletedsvc"
	"holdfast/internal/serving/drop"
)

// noteDeletedTopics records a Metadata request for a deleted topic. Only a client that may read or write the topic counts, so
// that neither a stranger nor a monitoring tool's user raises an alert. Holdfast's own clients tell their user themselves.
func (a *API) noteDeletedTopics(r *Request, q *wire.MetadataRequest) {
	image := a.o.Quorum.Image()
	if a.o.Deleted == nil || image.DeletedTotals().Topics == 0 || hasOwnClientID(&r.Header) {
		return
	}
	for _, asked := range q.Topics {
		var name string
		if asked.Topic != nil {
			name = *asked.Topic
		} else if t := image.TopicByID(asked.TopicID); t != nil && t.Deleted != nil && !t.Deleted.Reused {
			name = t.PlainName()
		}
		t := deletedsvc.Unasked(image, name)
		if t == nil || !a.sees(r.Conn, wire.KeyProduce, "Topics", name) && !a.sees(r.Conn, wire.KeyFetch, "Topics", name) {
			continue
		}
		who := r.sender().writer
		who.Topic = name
		// Kafka's reset tool deletes the internal topics of a stopped application, which asks for them at its next start and then
		// has them created. An application that ran through the deletion has older connections.
		startsAfresh := who.IsStreamsInternal() && r.Conn.Opened.UnixMilli() > int64(t.Deleted.At)
		if !startsAfresh || a.autoCreates(q, r.Header.Version) {
			a.o.Deleted.NoteRequest(t, who.User, who.ClientID)
		}
	}
}

// deletedTopicsOf returns those of a group's deleted topics that the client may see.
func (a *API) deletedTopicsOf(c *Conn, d groupsvc.Described) (list []clienthistory.DeletedTopic) {
	image := a.o.Quorum.Image()
	if image.DeletedTotals().Topics == 0 {
		return nil
	}
	var topics []*meta.Topic
	for id := range d.Deleted {
		if t := image.TopicByID(id); t != nil && t.Deleted != nil {
			topics = append(topics, t)
		}
	}
	for _, name := range d.Topics {
		for t := range image.DeletedAs(name) {
			if !t.Deleted.Reused && !d.Deleted[t.ID] {
				topics = append(topics, t)
			}
		}
	}
	slices.SortFunc(topics, func(x, y *meta.Topic) int { return strings.Compare(x.Name, y.Name) })
	for _, t := range topics {
		if a.sees(c, wire.KeyOffsetFetch, "Topics", t.PlainName()) {
			list = append(list, clienthistory.DeletedTopic{Topic: t.PlainName(), KeptUntil: t.Deleted.Until,
				Undelete: healthcheck.UndeleteCommand(image, t)})
		}
	}
	return list
}

// acceptDeletedTopics ends the warnings about the deleted topics in use that match the filter, and returns their names.
func (a *API) acceptDeletedTopics(ctx context.Context, f drop.Filter) ([]string, error) {
	command, names := deletedsvc.Acceptance(a.o.Quorum.Image(), func(name string, u meta.DeletedUse) bool {
		return f.Selects(drop.Writer{Topic: name, User: u.User, ClientID: u.ClientID})
	})
	if len(names) == 0 {
		return nil, nil
	}
	if _, err := a.submit(ctx, command); err != nil {
		return nil, refusalf(codeOf(err), "the controller has not confirmed that the deleted topics are accepted: %s. Run the "+
			"command again when `holdfast cluster health` shows a controller", reasonOf(err))
	}
	return names, nil
}
