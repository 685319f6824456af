package api

// A consumer that the brokers refuse may never reach its coordinator, and a fetch names no group. Each broker therefore
// remembers whom it refuses, and the doctor and `group describe` ask all brokers. These requests have passed admit, so the
// client has logged in, or its listener needs no login.

import (
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/session"
)

func (s *sender) requester() drop.Requester {
	return drop.Requester{User: s.writer.User, ClientID: s.writer.ClientID, Host: s.client.Host}
}

// refuseVersion handles a request whose version the handler h does not accept.
func (a *API) refuseVersion(r *Request, h *handler) *Reply {
	if h.key == wire.KeyApiVersions { // This is how a client finds the version to use, and no failure.
		return a.unsupportedApiVersions(r)
	}
	a.fail(r)
	if r.Header.Version < 0 || r.Header.Version > h.max || isBroker(r.Conn) {
		return r.drop("unsupported request")
	}
	a.o.Signs.NoteRefusal(drop.RefusedRequest{Requester: r.sender().requester(), Request: wire.Label(h.key),
		TooOld: drop.Versions{Sent: r.Header.Version, Min: h.min}}, nil)
	if h.key != wire.KeyProduce && h.key != wire.KeyFetch {
		return r.drop("unsupported request")
	}
	return r.drop("unsupported request", "reason",
		"the client uses the message format of Kafka before 0.11: set its protocol version (Config.Version in sarama) to 0.11 or newer")
}

// noteDeniedJoin records that the ACLs have refused a request to join a group.
func (a *API) noteDeniedJoin(r *Request, group string) {
	a.noteDenial(r.Conn, r.sender(), r.Header.Key, access.Read, drop.RefusedRequest{Group: group, IsJoin: true})
}

// noteDeniedGroup records that the ACLs have refused another request about a group.
func (a *API) noteDeniedGroup(r *Request, op access.Operation, group string) {
	a.noteDenial(r.Conn, r.sender(), r.Header.Key, op, drop.RefusedRequest{Group: group})
}

// noteDeniedFetch records that the ACLs have refused a fetch.
func (a *API) noteDeniedFetch(r *Request, of session.Key) {
	topic := of.Name
	if t := a.o.Quorum.Image().Served().TopicByID(of.ID.TopicID); t != nil {
		topic = t.Name
	}
	a.noteDeniedTopic(r.Conn, r.sender(), wire.KeyFetch, access.Read, topic)
}

// noteDeniedTopics records the topics of a Metadata request that the client may not describe.
func (a *API) noteDeniedTopics(c *Conn, who *sender, answer metadataAnswer) {
	for _, t := range answer.topics.topics {
		if t.isDeniedName() {
			a.noteDeniedTopic(c, who, wire.KeyMetadata, access.Describe, *t.asked.Topic)
		}
	}
}

// noteDeniedTopic records that the ACLs have refused a request about a topic. Topics that do not exist are left to
// noteMissingTopics.
func (a *API) noteDeniedTopic(c *Conn, who *sender, key kafka.APIKey, op access.Operation, topic string) {
	if a.o.Quorum.Image().Served().TopicByName(topic) != nil {
		a.noteDenial(c, who, key, op, drop.RefusedRequest{Topic: topic})
	}
}

// noteDenial completes and records x, which names a group or a topic. The record ends when the ACLs allow the operation.
func (a *API) noteDenial(c *Conn, who *sender, key kafka.APIKey, op access.Operation, x drop.RefusedRequest) {
	// Holdfast's commands and console tell their user what was denied. No ACL applies to an operator.
	isOwnQuery := strings.HasPrefix(who.clientID, "holdfast") && op == access.Describe
	if isOwnQuery || c.Principal == kafka.Operator || !isRecordable(x.Group+x.Topic) {
		return
	}
	x.Group, x.Topic = sanitizeText(x.Group, topicNameMax), sanitizeText(x.Topic, topicNameMax)
	x.Requester, x.Request, x.Permission = who.requester(), wire.Label(key), op.String()
	q := question(c, op, access.Topic, x.Topic)
	if x.Group != "" {
		q.Resource, q.Name = access.Group, x.Group
	}
	a.o.Signs.NoteRefusal(x, func() bool { return a.WouldAllow(q) })
}

// noteLookup records an authorized request for the coordinator of a single group. That is all that connects a consumer with
// its group if it may not describe its topics, because librdkafka then never joins.
func (a *API) noteLookup(r *Request, q *wire.FindCoordinatorRequest) {
	group := q.CoordinatorKey
	if len(q.CoordinatorKeys) == 1 {
		group = q.CoordinatorKeys[0]
	}
	if a.settings().Access.Mode == config.SecurityEnforce && isRecordable(group) &&
		a.sees(r.Conn, wire.KeyFindCoordinator, groupCoordinators.field, group) {
		a.o.Signs.NoteLookup(drop.Lookup{Requester: r.sender().requester(), Group: sanitizeText(group, topicNameMax)})
	}
}

// isRecordable reports whether a name can be stored whole. A shortened one could be the name of another group.
func isRecordable(name string) bool { return name != "" && len(name) <= topicNameMax }
