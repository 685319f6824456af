package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/coordinator/groupgaps"
	"holdfast/internal/coordinator/groupquery"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/loglevel"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
	"holdfast/internal/security/access"
	"holdfast/internal/security/audit"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/quota/usage"
	"holdfast/internal/serving/deletedsvc"
	"holdfast/internal/serving/dropsvc"
	"holdfast/internal/serving/loginsvc"
	"holdfast/internal/serving/quotasvc"
	"holdfast/internal/serving/refusallog"
	"holdfast/internal/serving/schemaapi"
	"holdfast/internal/serving/userstatssvc"
)

// Conn is what a request knows about its connection.
type Conn struct {
	// Number rises with every connection that the broker accepts, from 1. 0: nobody counts.
	Number   uint64
	Listener string // name of the listener it came in through
	// Opened is when the broker accepted the connection, or zero if that is unknown.
	Opened time.Time
	// Console: a console speaks for a browser on it (console_users.go).
	Console bool
	// Login: a client has to log in before it may ask for anything but how.
	Login bool
	// Certificate is who the client is by the certificate that it has shown, empty without
	// one. It is set before the first request.
	Certificate kafka.Principal
	// Principal is who speaks. It changes once at most, when a broker has proved
	// itself; nothing else has been asked on the connection then.
	Principal kafka.Principal
	Client    string // remote address
	Local     string // the address that the client has connected to
	// OnlyProof: clients may not use the connection, but for operators. It speaks without TLS
	// where that is needed, or is one too many.
	OnlyProof bool
	// Wake tells the connection's writer that a Pending may be ready. It never
	// waits and is safe to call at any time.
	Wake func()
	// Answer is like Wake, but may finish the Pending and write its reply on the caller's goroutine. It never waits for the
	// client. The caller must hold no lock. It may be nil.
	Answer func(Pending)
	// Owes counts bytes of replies that a Pending keeps ready; with a negative number, that it keeps no
	// longer. It is safe to call at any time. Nil: nobody counts.
	Owes func(bytes int)
	// End closes the connection at once, and tells the log why. It is safe to call at any time.
	End func(why string, details ...any)
	// Gone is closed when the connection is.
	Gone <-chan struct{}
	// Quiet reports whether nothing more has come on the connection than what is being
	// handled. Nil: nobody knows.
	Quiet func() bool
	// Software is what the client said it is (KIP-511), for logs and metrics.
	Software atomic.Pointer[Software]
	// Throttle says for how long nothing more is to be read from the client.
	Throttle quotasvc.Client
	// Usage counts the connection's traffic for its user.
	Usage userstatssvc.Conn

	// impatient has the partitions that a write has waited for in vain, see produce_batch.go.
	impatient sync.Map
	// vain is when the last such wait ended; nil: there was none.
	vain atomic.Pointer[time.Time]

	// askedIsolated is when the client first asked for metadata while this broker was isolated, or nil.
	askedIsolated atomic.Pointer[time.Time]

	redirections redirections

	unsent atomic.Int64 // what Owes was told, in all

	peer       atomic.Pointer[auth.Identity]
	sender     atomic.Pointer[sender]
	inOrder    inOrder
	clearances aclCache                    // what the client was allowed before
	session    atomic.Pointer[openSession] // the last one that was used
	shares     sharepartitionsvc.Connection
	evicted    partition.EvictedConsumer // set by the first fetch of a consumer
	admission  authState
	// userGroups is replaced at each re-authentication. Nil means no groups.
	userGroups      atomic.Pointer[access.UserGroups]
	displayName     atomic.Pointer[string]
	lastGroupDenial atomic.Pointer[groupDenial]
	// The reader's own: whether anything was asked, the handshake under way, and what
	// seals the connection after it.
	asked     bool
	handshake *auth.Responder
	probes    bool // a broker only tries its link with this connection
	encrypt   func(net.Conn) (net.Conn, error)
	sealed    bool         // it is encrypted, and a broker's or about to prove that
	guest     *ConsoleUser // for whom a broker has just asked for the connection
	heir      func(net.Conn)
}

// TakeEncryption returns a function that encrypts everything after the reply to the last request, or nil when nothing
// changes. The reader calls both once the reply has been written. The function may wait for the other side.
func (c *Conn) TakeEncryption() func(net.Conn) (net.Conn, error) {
	encrypt := c.encrypt
	c.encrypt = nil
	return encrypt
}

// Peer is the broker that has proved itself at the other end; ok is false on a
// client's connection.
func (c *Conn) Peer() (who auth.Identity, ok bool) {
	if p := c.peer.Load(); p != nil {
		return *p, true
	}
	return auth.Identity{Broker: kafka.NoBroker}, false
}

// Host is the address that the client speaks from, without its port.
func (c *Conn) Host() string {
	if host, _, err := net.SplitHostPort(c.Client); err == nil {
		return host
	}
	return c.Client
}

// Close forgets what was remembered for the connection, which has ended.
func (c *Conn) Close() {
	c.inOrder.close()
	c.clearances.close()
	c.admission.leave(c)
	c.endSession()
	c.shares.Close()
	c.Usage.Close()
}

// Software is a client's own name and version.
type Software struct{ Name, Version string }

// software is what the client said it is, empty when it said nothing.
func (c *Conn) software() string {
	if s := c.Software.Load(); s != nil {
		return s.Name + " " + s.Version
	}
	return ""
}

// Request is one request between its frame and its reply.
type Request struct {
	Conn     *Conn
	Received time.Time
	// Waited is how long a change has waited for earlier requests before that. It counts against its time.
	Waited time.Duration
	// Reserved is the memory that the server has reserved for the request and its response, in bytes, and ResponseMax
	// the most that it reserves for any. Both are 0 without a reservation.
	Reserved, ResponseMax int64

	Header wire.RequestHeader
	body   []byte         // valid during Begin only
	bare   bool           // body is a message of a login, and there is no header
	work   *quotasvc.Work // nil: the client has no quotas
	// audit writes the audit events of the response. It is nil if there are none, or if they are written.
	audit func(response wire.Message)
}

// Parse reads the request header of a frame. The body stays in the frame.
func (r *Request) Parse(frame []byte) error {
	if r.Conn != nil && (r.Conn.ExpectsRawToken() || len(frame) > 0 && r.Conn.beginsRawGSSAPI(frame[0])) {
		r.Header.Key, r.body, r.bare = wire.KeySASLAuthenticate, frame, true
		return nil
	}
	header, body, err := wire.ParseRequestHeader(frame)
	if _, unknown := errors.AsType[*wire.VersionError](err); unknown {
		// The head of the header is readable in every version; Begin answers
		// ApiVersions and closes the connection for all others.
		r.Header = header
		return nil
	}
	if err != nil {
		return fmt.Errorf("parse request header: %w", err)
	}
	r.Header, r.body = header, body
	return nil
}

// decoded judges what the body's Decode returned. Bytes behind a client's request are
// ignored, as Apache Kafka does: every librdkafka from 2.1 on writes some behind a
// Metadata request for all topics, the old ones behind ApiVersions. Another broker has no
// reason to send any.
func (r *Request) decoded(err error) error {
	if !errors.Is(err, bin.ErrTrailing) {
		return err
	}
	if _, broker := r.Conn.Peer(); broker {
		return err
	}
	return nil
}

// clientID is the client's id, empty when it sent none.
func (r *Request) clientID() string {
	if r.Header.ClientID == nil {
		return ""
	}
	return *r.Header.ClientID
}

func (r *Request) appendHeader(dst []byte) []byte {
	return wire.AppendResponseHeader(dst, r.Header.Key, r.Header.Version, r.Header.CorrelationID)
}

// Pending is a request that Begin has accepted and that cannot be answered yet.
// Its methods are called by one goroutine at a time.
type Pending interface {
	// Finish returns the reply, or false when it still has to wait; the
	// connection's Wake announces the next chance. expired says that the deadline
	// has passed: then Finish answers in any case.
	Finish(expired bool) (*Reply, bool)
	// Deadline is the latest time of the answer. It may change after Finish.
	Deadline() time.Time
	// Abandon gives up: the connection is gone and no reply will be sent.
	Abandon()
	// Holds reports whether the request's decoded body is kept until the reply:
	// its memory then stays reserved.
	Holds() bool
	// Idle reports whether the request waits for something that may never come,
	// so that a broker that stops answers it at once.
	Idle() bool
}

// Revocable is a Pending that changes something for the whole cluster, and perhaps waits
// to do so. Revoke says that its client sends nothing more: it may have given up, asked
// another broker, and built upon that. Done later, the change would undo what followed.
type Revocable interface{ Revoke() }

// Flusher runs flush rounds.
type Flusher interface {
	// FlushHere runs one on the caller's goroutine, unless one is under way: then it is as
	// Flush.
	FlushHere()
	// Flush has the next one begun. It never waits.
	Flush()
}

// Options are what the API is made of. All fields but Logs, Forward, Operator and Audit are set.
type Options struct {
	Broker *broker.Broker
	// Flusher makes durable what is appended here; *datadir.Dir is the real one.
	Flusher Flusher
	// Pushes carry records between leaders and followers without fetches; nil: there are none.
	Pushes Pushes
	// NewEvictedConsumer returns the state with which a connection reads evicted records until `gone` is closed. It may be nil.
	NewEvictedConsumer func(gone <-chan struct{}) partition.EvictedConsumer
	// DeadBrokers knows which fenced brokers Metadata still lists. It may be nil.
	DeadBrokers *DeadBrokers
	// Cleaner compacts; nil: nobody does.
	Cleaner Cleaner
	Coord   *groupsvc.Coordinator
	// Dispatcher serves the workers of share groups.
	Dispatcher *sharepartitionsvc.Dispatcher
	// Readers carries the questions about the groups of retention.groups.
	Readers *groupquery.Querier
	// Notices carries what coordinators need to know of the records that groups have missed.
	Notices *groupgaps.Notifier
	// Signs hears what becomes of the batches of producers.
	Signs *dropsvc.Store
	// Deleted hears of requests for deleted topics. It may be nil.
	Deleted *deletedsvc.Watcher
	// LogLevel changes the level of Log, and Send passes such a change on to another member. Both may be nil.
	LogLevel *loglevel.Switch
	Send     peer.Send
	// Transactions coordinates them.
	Transactions *txnsvc.Coordinator
	// Verifier asks the coordinators of transactions.
	Verifier Verifier
	Quorum   *quorum.Quorum
	Clock    clock.Clock
	Log      *slog.Logger
	// Memory is the most that the process may use, in bytes; 0: as much as there is.
	Memory int64
	// Login is what logins are made of.
	Login loginsvc.Options
	Self  kafka.BrokerID
	// BrokerEpoch names this incarnation: what its registration was answered.
	BrokerEpoch kafka.BrokerEpoch
	// Logs asks the live replicas of a partition without a leader what they hold.
	Logs func(ctx context.Context, id kafka.TopicIDPartition) []controller.LogReport
	// Forward asks another broker what a client has asked this one. Nil: this one
	// answers as well as it can.
	Forward func(ctx context.Context, to kafka.BrokerID, version int16, request, response wire.Message) error
	// Operator begins the login of an operator (auth.OperatorMechanism), whose principal is
	// kafka.Operator then. Nil: there is no such login.
	Operator func(listener string, at auth.Connection) *auth.OperatorServer
	// Audit hears of refused access, failed logins and changes. Nil: nobody does.
	Audit audit.Log
	// Reporter tells how members are. Nil: nobody does.
	Reporter Reporter
	// Charts serves the console's charts of topics and groups. It may be nil.
	Charts Charts
	// Links answers calls about links; nil: there are none.
	Links Links
	// Archiver answers calls about the archive; nil: there is none.
	Archiver Archiver
	// Eraser answers the calls of `holdfast topic erase`. It may be nil.
	Eraser Eraser
	// Schemas is the schema registry; nil: there is none.
	Schemas *schemaapi.Service
	// Refusal says why brokers cannot be emptied as the cluster is; empty: they can. Nil: only the controller checks.
	Refusal func(context.Context, controller.MarkBrokers) (string, error)
	// DropRefusals has, by their places, the reassignments that may remove the last good copy. Nil: only the controller checks.
	DropRefusals func(context.Context, []controller.Reassignment) map[int]*controller.Error
	// GiveUpRefusal says why no record of a partition may be given up yet; empty: nothing is known against it. It may be nil.
	GiveUpRefusal func(context.Context, kafka.TopicIDPartition) string
}

// API answers requests. It is safe for concurrent use.
type API struct {
	o        Options
	sessions *sessions // of consumers
	replicas *sessions // of brokers
	listings *sharedListings
	stats    Stats
	weak     weakClients
	// complaints are what clients were refused for.
	complaints refusallog.Limiter
	watch      observedDenials // of what access rules would refuse
	groupUses  groupUseLog
	incomplete incompleteGroupsLog
	producers  producerIDs
	listening  followerContact
	logins     *loginsvc.Logins
	loggedIn   loginsvc.UserConns[*Conn]
	users      *userstatssvc.Table
	meter      quotasvc.Meter // of quotas
	refusals   atomic.Int64   // batches that clients have to bring again, see inOrder
	served     []handler
	handlers   [apiKeys]*handler // the same rows, by key
	clearances atomic.Int64      // rights that connections remember
	patient    atomic.Int64      // bytes of batches that wait until their partition takes writes
	// offsetsOpened is set once no request has to wait for a new __consumer_offsets any more.
	offsetsOpened atomic.Bool
}

// Stats counts requests by API key and by what weak clients ask for.
type Stats struct {
	requests [apiKeys]atomic.Int64
	failures [apiKeys]atomic.Int64
	WeakOne  atomic.Int64 // produce requests with acks=1
	WeakZero atomic.Int64 // produce requests with acks=0
	// Waits is for how long clients were told to wait, by the quota.
	Waits quotasvc.ThrottleTimes
	// Logins succeeded, failed, and ended before their connection was closed by the client.
	Logins, LoginsFailed, LoginsExpired atomic.Int64
	// Unheard counts changes of partitions that a fetch session found out by itself: none, unless
	// there is a fault in the broker.
	Unheard atomic.Int64
}

const apiKeys = 128

// Requests returns how many requests of the API came, and how many of them were
// answered with an error or by closing the connection.
func (s *Stats) Requests(key kafka.APIKey) (total, failed int64) {
	if key < 0 || key >= apiKeys {
		return 0, 0
	}
	return s.requests[key].Load(), s.failures[key].Load()
}

// New makes the API of a broker.
func New(o Options) *API {
	if o.Audit == nil {
		o.Audit = audit.NopLog{}
	}
	slots := func() int { return o.Broker.Settings().FetchSessions }
	a := &API{o: o, sessions: newSessions(slots, sessionPartitionsIn(o.Memory), sessionRest, o.Clock),
		replicas: newSessions(func() int { return replicaSessions }, sessionPartitionsMax, 0, o.Clock), served: served(),
		listings: newSharedListings(o.Clock, sharedBytesIn(o.Memory)), logins: loginsvc.New(o.Login, o.Clock, o.Quorum.Image)}
	a.handlers = indexHandlers(a.served)
	a.users = userstatssvc.New(o.Clock)
	a.meter = quotasvc.Meter{Accounts: usage.NewTracker(), Clock: o.Clock, ThrottleTimes: &a.stats.Waits, OnThrottle: a.noteThrottling}
	return a
}

// replicaSessions is how many fetch sessions brokers may have, a few for each.
const replicaSessions = 1024

// Stats returns the API's counters.
func (a *API) Stats() *Stats { return &a.stats }

// FetchSessions counts those of consumers: how many are open, and how often there was no room for one.
func (a *API) FetchSessions() (open int, refused int64) {
	return a.sessions.len(), a.sessions.refused.Load()
}

// Limits implements server.Handler. A key that is not served costs nothing: its
// frames are refused.
func (a *API) Limits(c *Conn, key kafka.APIKey) (frameMax, decodeFactor int) {
	if c.NeedsLogin() {
		return a.preAuthLimits(c, key)
	}
	if a.handlerOf(key) == nil {
		return 0, 1
	}
	return wire.Limits(key)
}

// Begin implements server.Handler.
func (a *API) Begin(r *Request) (*Reply, Pending) {
	if end := a.admit(r); end != nil {
		return end, nil
	}
	if r.bare {
		return a.rawSASLToken(r)
	}
	h := a.handlerOf(r.Header.Key)
	if h == nil {
		return r.drop("unsupported request"), nil
	}
	if int(r.Header.Key) < apiKeys {
		a.stats.requests[r.Header.Key].Add(1)
	}
	if r.Header.Version < h.min || r.Header.Version > h.max {
		return a.refuseVersion(r, h), nil
	}
	if refusal := a.refuseOversized(r); refusal != nil {
		return refusal, nil
	}
	if s := a.quotasOf(r); s != nil {
		return a.metered(r, s, h.begin)
	}
	return h.begin(a, r)
}

// malformed answers a body that does not decode: the connection is closed, as
// nothing after it can be trusted either.
func (a *API) malformed(r *Request, err error) *Reply {
	a.fail(r)
	return r.drop("malformed request", "error", err.Error())
}

// drop is dropFor, and says which request it was.
func (r *Request) drop(why string, details ...any) *Reply {
	id := r.clientID()
	id = strings.Clone(id[:min(len(id), clientIDMax)]) // the line is written when the frame is gone
	return dropFor(why, append([]any{"client_id", id, "request", wire.Label(r.Header.Key), "version", r.Header.Version}, details...)...)
}

func (a *API) fail(r *Request) {
	if int(r.Header.Key) < apiKeys {
		a.stats.failures[r.Header.Key].Add(1)
	}
}

// respond encodes a whole response. One that is larger than the protocol can say
// ends the connection: strangers decide how much there is to tell.
func respond(r *Request, m wire.Message) *Reply {
	r.auditOnce(m)
	reply := NewReply(r)
	translate(m, r.Header.Version)
	if wait := r.throttle(); wait > 0 {
		if t, ok := m.(wire.Throttled); ok {
			t.SetThrottle(wait)
		}
	}
	reply.buf = m.Append(reply.buf, r.Header.Version)
	if int64(len(reply.buf)) > replyMax {
		return r.drop("the answer is too large for the protocol: ask for less at once")
	}
	return reply
}

// codeOf is the code for an error of the controller or of a wait.
func codeOf(err error) kafka.ErrorCode {
	var code kafka.ErrorCode
	var notLeader *quorum.NotLeaderError
	switch {
	case err == nil:
		return kafka.ErrNone
	case errors.As(err, &code):
		return code
	case errors.As(err, &notLeader):
		return kafka.ErrNotController
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, quorum.ErrOutcomeUnknown):
		return kafka.ErrRequestTimedOut // nobody knows what became of it
	case errors.Is(err, quorum.ErrClosed), errors.Is(err, quorum.ErrNotSent):
		return kafka.ErrNotController
	}
	return kafka.ErrUnknownServerError
}
