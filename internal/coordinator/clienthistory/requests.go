package clienthistory

import (
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// RequestKind names a request that a consumer keeps sending. The values appear in JSON and in the log.
type RequestKind string

// These are the kinds of requests whose results are recorded.
const (
	Heartbeat RequestKind = "heartbeat"
	Commit    RequestKind = "commit"
)

// Sender is a client with everything that ACLs and quotas depend on.
type Sender struct {
	ClientID, Host string
	Principal      kafka.Principal
	UserGroups     string // UserGroups holds the groups in the client's token, as an access.UserGroups.
}

// Request is a heartbeat or an offset commit that has been answered.
type Request struct {
	Kind   RequestKind
	Member string // Member is the member id that the request names, or "".
	Sender
	MayReadGroup bool
	Code         kafka.ErrorCode // Code is the error of the response, or of one of its partitions.
}

// IsLastingRefusal reports whether an error repeats until somebody changes the client or the cluster's settings.
// Healthy consumers get the other errors during rebalances and failovers.
func IsLastingRefusal(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrGroupAuthorizationFailed, kafka.ErrTopicAuthorizationFailed, kafka.ErrTransactionalIDAuthorizationFailed,
		kafka.ErrOffsetMetadataTooLarge, kafka.ErrInvalidCommitOffsetSize, kafka.ErrGroupMaxSizeReached, kafka.ErrInvalidRequest,
		kafka.ErrUnsupportedAssignor, kafka.ErrInvalidRegularExpression:
		return true
	}
	return false
}

const (
	sendersKept = 16 // sendersKept limits the senders of one group. Its members usually share a user.
	senderBytes = 64 // senderBytes is the size of a Sender without its strings.
)

// AddRequest records the result of a request. `from` is the current member that the request names. For a commit to a
// group without members, as from a consumer that uses assign(), it has only the sender's client id and host.
func (t *Groups) AddRequest(group string, now kafka.Timestamp, from Client, r Request) {
	switch {
	case r.Code == kafka.ErrNone:
		t.endRefusals(group, from, r.Kind)
		// A transactional producer commits in the name of a member, perhaps as another user.
		if r.ClientID == from.ClientID && r.Host == from.Host {
			t.addSender(group, r.Sender)
		}
	case IsLastingRefusal(r.Code) && (r.MayReadGroup || t.isSentBy(group, from, r)):
		t.Add(group, Event{Time: now, Kind: Refused, Request: r.Kind, Client: from, Code: r.Code})
	}
}

// isSentBy reports whether a request without access to the group comes from the consumer `from`. The member id proves
// nothing, because everybody who may describe the group can read it.
func (t *Groups) isSentBy(group string, from Client, r Request) bool {
	senders := t.Senders(group)
	if i := indexOfSender(senders, from.ClientID, from.Host); i >= 0 {
		return r.Principal == senders[i].Principal
	}
	return from.Member != "" && r.ClientID == from.ClientID && r.Host == from.Host
}

// endRefusals marks the refusals that an accepted request has outdated. A member whose heartbeat is accepted has joined.
func (t *Groups) endRefusals(group string, from Client, accepted RequestKind) {
	h := t.groups.get(group)
	if h == nil || len(h.refusals) == 0 {
		return
	}
	from = from.clipped()
	for i := range h.refusals {
		if e := &h.refusals[i]; e.Kind == Refused && e.Client == from && (e.Request == Commit) == (accepted == Commit) {
			e.HasEnded = true
		}
	}
}

// Senders returns the clients whose requests the group has last accepted, the most recent one last. The result is
// valid until the next call of AddRequest.
func (t *Groups) Senders(group string) []Sender {
	if list := t.senders.get(group); list != nil {
		return *list
	}
	return nil
}

func indexOfSender(list []Sender, clientID, host string) int {
	if len(clientID) > maxText {
		clientID = Clip(clientID)
	}
	return slices.IndexFunc(list, func(s Sender) bool { return s.ClientID == clientID && s.Host == host })
}

func (t *Groups) addSender(group string, s Sender) {
	if list := t.Senders(group); len(list) > 0 && list[len(list)-1] == s {
		return
	}
	s.ClientID, s.Host = Clip(s.ClientID), strings.Clone(s.Host)
	t.senders.update(group, func(list *[]Sender) int {
		if i := indexOfSender(*list, s.ClientID, s.Host); i >= 0 {
			*list = slices.Delete(*list, i, i+1)
		}
		*list = appendBounded(*list, s, sendersKept)
		bytes := cap(*list) * senderBytes
		for _, s := range *list {
			bytes += len(s.ClientID) + len(s.Host) + len(s.Principal) + len(s.UserGroups)
		}
		return bytes
	})
}
