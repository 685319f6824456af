package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"html/template"
	"mime"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/report"
)

// Request is an HTTP request from a user who was admitted to the console. Its context is cancelled after
// requestTimeout, unless the handler starts a Stream. A POST request continues if the browser disconnects, as a browser
// does at the second click of a double click.
type Request struct {
	*http.Request
	// Conn and Admin are Kafka clients that act as the user. Other requests share them, so handlers must not modify
	// or close them.
	Conn  *ops.Conn
	Admin *kadm.Client
	// SlowConn is like Conn but has separate connections, for requests that a hung broker can block for seconds.
	// Responses on a connection arrive in order, so such requests would otherwise delay the user's other pages.
	SlowConn *ops.Conn
	User     kafka.Principal
	Arrived  time.Time // Arrived is the time at which the console began to serve the request.

	console      *Console
	w            http.ResponseWriter
	templates    *template.Template
	entry        admin.Entry
	visitor      visitor
	state        *userState
	timeoutTimer clock.Timer
	cancel       context.CancelCauseFunc
	// releaseSlot frees the route's concurrency slot. It is called before writing to a browser, which may be slow.
	releaseSlot func()
	stream      *Stream // stream is nil unless the response is an event stream.
	// staleAge is the age, in nanoseconds, of an overdue cached value that the page uses, or 0 if there is none.
	staleAge atomic.Int64
	// submission and formHash are nil unless this is a POST request. firstSubmission is nil unless it is a second submit.
	submission, firstSubmission *submission
	formHash                    hash.Hash

	mu      sync.Mutex
	clients []*kgo.Client // clients holds the Kafka clients created by NewClient for this request.
}

// Viewer returns a key made of the client's IP address, the user's groups and the principal. Requests with the same
// key have the same permissions, because ACLs depend on nothing else.
func (r *Request) Viewer() string {
	return fmt.Sprintf("%s %x %s", addressOf(r.Request).Addr(), sha256.Sum256([]byte(r.visitor.groups)), r.User)
}

// isRefresh reports whether a request is a background refresh sent by the script of an open page.
func isRefresh(r *http.Request) bool { return r.Header.Get("X-Refresh") != "" }

// page returns the HTTP handler for one route. It authenticates the visitor, builds a Request and calls `handler`.
func (c *Console) page(templates *template.Template, handler func(*Request) error) http.Handler {
	slots := make(semaphore, concurrentPages)
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		e := c.o.Host.Entry()
		if e.Starting != "" {
			c.showStart(w, e)
			return
		}
		v := c.identify(q, e)
		if v.user == "" {
			c.askToLogIn(w, q)
			return
		}
		ctx := q.Context()
		if q.Method == http.MethodPost {
			ctx = context.WithoutCancel(ctx)
		}
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(c.ctx, func() { cancel(errStopping) })()
		r := &Request{User: v.user, Arrived: c.o.Env.Clock.Now(), console: c, w: w, templates: templates,
			entry: e, visitor: v, cancel: cancel, releaseSlot: func() {}}
		r.Request = q.WithContext(ops.WithPermissions(ctx, r.Allows))
		r.timeoutTimer = c.o.Env.Clock.AfterFunc(requestTimeout, func() { cancel(context.DeadlineExceeded) })
		defer r.timeoutTimer.Stop()
		serve := func() { r.finish(recoverPanic(c.o.Log, func() error { return r.serve(slots, handler) })) }
		if q.Method == http.MethodPost {
			r.submit(serve)
		} else {
			serve()
		}
	})
}

func (r *Request) serve(slots semaphore, handler func(*Request) error) (err error) {
	if r.entry.Hangs != "" {
		return &httpError{http.StatusServiceUnavailable, r.entry.Hangs + ". Meanwhile, use the console of another broker"}
	}
	if err := r.ParseForm(); err != nil { // Without this check, a truncated form would be treated as a form with empty fields.
		return failure.Usagef("the request cannot be read: %v", err)
	}
	user := admin.User{Principal: r.User, DisplayName: r.visitor.name, Groups: r.visitor.groups}
	if r.state, err = r.console.users.acquire(user, addressOf(r.Request)); err != nil {
		return err
	}
	defer r.console.users.release(r.state)
	isSecond, err := r.isSecondSubmit()
	if isSecond {
		return err
	}
	leave, err := slots.acquire(r.Context(), r.console.o.Env.Clock, slotWait)
	if err != nil {
		r.AllowRepeat()
		return err
	}
	defer leave()
	r.releaseSlot = leave
	r.timeoutTimer.Reset(requestTimeout)
	defer r.closeClients()
	if r.Method == http.MethodPost {
		defer r.state.cache.clear()
	}
	clients, done, err := r.console.users.useClients(r.state, r.entry.Address, r.entry.LiveBrokers)
	if err != nil {
		r.AllowRepeat()
		return err
	}
	defer done()
	r.Conn, r.SlowConn, r.Admin = clients.conn, clients.slowConn, kadm.NewClient(clients.conn.Client)
	return NamingPermission(access.Describe, handler)(r)
}

// NewClient returns a new Kafka client that acts as the user, for consuming or producing in this request only. The
// client is closed when the request ends.
func (r *Request) NewClient(opts ...kgo.Opt) (*kgo.Client, error) {
	c, err := r.Conn.CurrentConfig()
	if err != nil {
		return nil, err
	}
	cl, err := kgo.NewClient(append(c.Options(), opts...)...)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clients = append(r.clients, cl)
	return cl, nil
}

func (r *Request) closeClients() {
	r.mu.Lock()
	all := r.clients
	r.mu.Unlock()
	for _, cl := range all {
		cl.Close()
	}
}

// Redirect responds to a POST request with a redirect to `url`. The next page shows `notice` once, and only in
// this browser.
func (r *Request) Redirect(url, notice string) error {
	r.submission.notice = notice
	r.w.Header().Set("Location", safeRedirectPath(url))
	r.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// Download responds with a file attachment, which the browser saves instead of displaying.
func (r *Request) Download(filename string, body []byte) error {
	r.w.Header().Set("Content-Type", "application/octet-stream")
	r.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": filename}))
	_, _ = r.w.Write(body) // A write error only means that the browser has disconnected.
	return nil
}

// These constants say how long basic cluster information and the brokers' admin endpoints are cached.
const (
	clusterInfoTTL = 2 * time.Second
	endpointsTTL   = 15 * time.Second
)

// IsLarge reports whether the cluster has too many partitions to query all of them in one request.
func (r *Request) IsLarge() bool { return r.entry.Large }

// SeesCluster reports whether the user may describe the cluster. The check does not cause a denial in the audit
// log.
func (r *Request) SeesCluster() bool {
	sees, err := r.MaySeeCluster()
	return err == nil && sees
}

// MaySeeCluster is like SeesCluster but also returns the error, for pages that must distinguish a failed check from
// a denial.
func (r *Request) MaySeeCluster() (bool, error) {
	return r.MayOnCluster(kadm.OpDescribe)
}

// MustSeeCluster returns an error unless the user is known to have DESCRIBE permission on the cluster.
func (r *Request) MustSeeCluster() error { return r.NeedOnCluster(kadm.OpDescribe) }

// AdminEndpoints returns the admin endpoints of all cluster members, from which their reports can be read. It
// returns none if the user may not describe the cluster. The result is cached.
func (r *Request) AdminEndpoints() ([]ops.Door, error) {
	if sees, err := r.MaySeeCluster(); err != nil || !sees {
		return nil, err
	}
	brokers, err := r.Brokers()
	if err != nil {
		return nil, err
	}
	find := func(ctx context.Context) ([]ops.Door, error) {
		return ops.WithUnlisted(r.Conn.Doors(ctx, r.Admin, brokers)), ctx.Err()
	}
	// Finding the endpoints takes a request to every broker. The cache key is the set of live brokers, because a
	// reachable endpoint stays reachable while that set is unchanged.
	key := fmt.Sprint(brokers.NodeIDs())
	endpoints, err := cachedSmall(r, key, endpointsTTL, find)
	if err != nil || !slices.ContainsFunc(endpoints, ops.Door.IsShut) {
		return endpoints, err
	}
	return r.retryEndpoints(key+" with some shut", brokers, endpoints)
}

// retryEndpoints looks up the admin endpoints again with a longer timeout, and returns the earlier result `first`
// while that lookup is pending. If even the local broker was unreachable in `first`, it waits for the lookup,
// because the cause is then a busy machine and not a hung broker.
func (r *Request) retryEndpoints(key string, brokers kadm.BrokerDetails, first []ops.Door) ([]ops.Door, error) {
	find := func(ctx context.Context) ([]ops.Door, error) {
		return ops.WithUnlisted(ops.DoorsAgain(ctx, r.Conn, r.Admin, brokers)), ctx.Err()
	}
	if !slices.ContainsFunc(first, func(d ops.Door) bool { return d.Broker == int32(r.entry.Broker) && !d.IsShut() }) {
		return cachedSmall(r, key, clusterInfoTTL, find)
	}
	endpoints, err := CachedIfReady(r, key, clusterInfoTTL, find)
	if errors.Is(err, ErrPending) {
		return first, nil
	}
	return endpoints, err
}

// Brokers returns the live brokers, sorted by id. The result is cached briefly. Use it instead of
// Admin.BrokerMetadata, whose result can be minutes old.
func (r *Request) Brokers() (kadm.BrokerDetails, error) {
	return cachedSmall(r, "brokers", clusterInfoTTL/2, func(ctx context.Context) (brokers kadm.BrokerDetails, err error) {
		q := kmsg.NewPtrMetadataRequest()
		q.Topics = []kmsg.MetadataRequestTopic{} // An empty list requests no topics; nil would request all.
		resp, err := r.Conn.Client.SeedBrokers()[0].RetriableRequest(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, b := range resp.(*kmsg.MetadataResponse).Brokers {
			brokers = append(brokers, kadm.BrokerDetail{NodeID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack})
		}
		slices.SortFunc(brokers, func(a, b kadm.BrokerDetail) int { return cmp.Compare(a.NodeID, b.NodeID) })
		return brokers, nil
	})
}

// Reports returns the source for the local broker's reports, including those that it gathers from the whole cluster.
func (r *Request) Reports() report.Source { return r.SlowConn.At(r.SlowConn.Client.SeedBrokers()[0]) }
