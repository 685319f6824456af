package api

// This file handles the operations on deleted topics: undelete (CreateTopics with the tagged field Undelete) and
// purge (DeleteTopics with wire.RemovalPurge).

import (
	"context"
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// currentImage returns a metadata image that includes everything the controller decided before the call. Requests
// for a deleted topic are authorized against the topic's name in that image.
func (a *API) currentImage(ctx context.Context) (*meta.Image, error) {
	reply, err := a.submit(ctx, controller.Confirm())
	if err != nil {
		return nil, err
	}
	image := a.o.Quorum.Image()
	if image.Offset() < reply.Offset {
		return nil, &controller.Error{Code: kafka.ErrRequestTimedOut,
			Message: "nothing was changed: this broker is behind the controller; try again, or ask another broker"}
	}
	return image, nil
}

// deletedTopic returns the deleted topic with the given id, or an error if the topic was purged or is not deleted.
func deletedTopic(image *meta.Image, id kafka.TopicID) (*meta.Topic, error) {
	if t := image.TopicByID(id); t != nil && t.Deleted != nil {
		return t, nil
	}
	return nil, &controller.Error{Code: kafka.ErrUnknownTopicID,
		Message: fmt.Sprintf("no deleted topic has the id %s: it was purged, or is not deleted", id)}
}

// require returns nil if the client has the permission for a request field, and otherwise an authorization error
// that names the missing permission.
func (a *API) require(c *Conn, key kafka.APIKey, field, name string) error {
	if code := a.refusal(c, key, field, name); code != kafka.ErrNone {
		return &controller.Error{Code: code, Message: needs(c, key, field, name)}
	}
	return nil
}

func isUndelete(t wire.CreateTopicsRequestTopic) bool { return !kafka.TopicID(t.Undelete).IsZero() }

// undeleteTopic handles a CreateTopics request with the tagged field Undelete, which restores a deleted topic.
func (a *API) undeleteTopic(r *Request, q *wire.CreateTopicsRequest) (*Reply, Pending) {
	in := &q.Topics[0]
	if len(q.Topics) > 1 || len(in.Configs) > 0 || len(in.ReplicaAssignment) > 0 {
		return respond(r, createRefused(q, kafka.ErrInvalidRequest,
			"an undelete is about one topic, and takes no settings or replicas")), nil
	}
	for _, field := range []string{"Undelete", "Topics"} {
		if err := a.require(r.Conn, wire.KeyCreateTopics, field, in.Topic); err != nil {
			return respond(r, createRefused(q, codeOf(err), reasonOf(err))), nil
		}
	}
	command := controller.UndeleteTopic{ID: in.Undelete, Name: in.Topic, Force: in.UndeleteForce, ValidateOnly: q.ValidateOnly}
	return nil, a.later(r, millis(q.TimeoutMillis), func(ctx context.Context) wire.Message {
		if err := a.mayUndelete(ctx, r.Conn, command); err != nil {
			return createRefused(q, codeOf(err), reasonOf(err))
		}
		command.At = a.o.Broker.Confirmer().Stamp()
		reply, err := a.submitFor(ctx, r, command)
		if err != nil {
			return createRefused(q, codeOf(err), reasonOf(err))
		}
		out := wire.NewCreateTopicsResponse()
		out.Topics = append(out.Topics, a.created(r.Conn, &reply.Topics[0]))
		return &out
	})
}

// mayUndelete checks that the client has DELETE and READ permission on the deleted topic's old name. Otherwise a
// client could read any deleted topic by restoring it under a name that the client may read.
func (a *API) mayUndelete(ctx context.Context, c *Conn, command controller.UndeleteTopic) error {
	image, err := a.currentImage(ctx)
	if err != nil {
		return err
	}
	t, err := deletedTopic(image, command.ID)
	if err != nil {
		return err
	}
	for _, field := range []string{"UndeleteDeleted", "UndeleteRecords"} {
		// A validation neither deletes nor reads, so the audit log must not say that it has used these permissions.
		if command.ValidateOnly && a.has(c, permissionFor(wire.KeyCreateTopics, field), t.PlainName()) {
			continue
		}
		if err := a.require(c, wire.KeyCreateTopics, field, t.PlainName()); err != nil {
			return err
		}
	}
	return nil
}

// purgeTopics handles a DeleteTopics request with wire.RemovalPurge, which permanently removes topics that are
// already deleted.
func (a *API) purgeTopics(r *Request, q *wire.DeleteTopicsRequest) (*Reply, Pending) {
	byName := len(q.TopicNames) > 0
	for _, t := range q.Topics {
		byName = byName || t.Topic != nil
	}
	if byName {
		return respond(r, deleteRefused(q, kafka.ErrInvalidRequest, "a purge names deleted topics by their ids")), nil
	}
	if !a.settings().DeleteTopics {
		return respond(r, deleteRefused(q, kafka.ErrTopicDeletionDisabled, "delete.topic.enable is false")), nil
	}
	return nil, a.later(r, millis(q.TimeoutMillis), func(ctx context.Context) wire.Message {
		image, err := a.currentImage(ctx)
		if err != nil {
			return deleteRefused(q, codeOf(err), reasonOf(err))
		}
		command := controller.PurgeTopics{Reason: "purged on request"}
		var refused []wire.DeleteTopicsResponseTopic
		for _, in := range q.Topics {
			if t, err := a.purgeable(r.Conn, image, in.TopicID); err != nil {
				why := reasonOf(err)
				refused = append(refused, wire.DeleteTopicsResponseTopic{TopicID: in.TopicID, ErrorCode: int16(codeOf(err)),
					ErrorMessage: &why})
			} else {
				command.Topics = append(command.Topics, controller.DeletedTopic{ID: t.ID, At: t.Deleted.At})
			}
		}
		var reply controller.Reply
		if len(command.Topics) > 0 {
			if reply, err = a.submitFor(ctx, r, command); err != nil {
				return deleteRefused(q, codeOf(err), reasonOf(err))
			}
		}
		return deleteAnswer(reply.Topics, refused)
	})
}

// purgeable returns the deleted topic if the client may purge it. The error reveals the topic's name only to a
// client that may describe the topic.
func (a *API) purgeable(c *Conn, image *meta.Image, id kafka.TopicID) (*meta.Topic, error) {
	t, err := deletedTopic(image, id)
	if err != nil {
		return nil, err
	}
	err = a.require(c, wire.KeyDeleteTopics, "Topics", t.PlainName())
	if err != nil && !a.sees(c, wire.KeyDeleteTopics, "Names", t.PlainName()) {
		err = &controller.Error{Code: codeOf(err), Message: "not authorised"}
	}
	return t, err
}
