package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"html/template"
	"mime"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// Request is a request of a user who may use the console. Its context ends after answerMax, unless it is a Stream.
type Request struct {
	*http.Request
	// App and Admin are connected as the user. Other requests share them: nobody changes or closes them.
	Conn  *ops.Conn
	Admin *kadm.Client
	// Surveyor is the same with connections of its own, for questions that a frozen broker can hold up for seconds:
	// answers on a connection come in order.
	Surveyor *ops.Conn
	User     kafka.Principal

	console   *Console
	w         http.ResponseWriter
	templates *template.Template
	entry     admin.Entry
	visitor   visitor
	seat      *seat
	limit     clock.Timer
	cancel    context.CancelCauseFunc
	endTurn   func()       // lets the next request of the route in, before this one waits for its browser
	stream    *Stream      // nil: the answer is none
	late      atomic.Int64 // the age of a cached value that should have been newer; 0: there is none

	mu      sync.Mutex
	clients []*kgo.Client // of this request alone
}

// Viewer is equal for requests that have the same rights: ACLs go by user and host.
func (r *Request) Viewer() string { return addressOf(r.Request).Addr().String() + " " + string(r.User) }

// isRefresh reports whether the script of an open page asks.
func isRefresh(r *http.Request) bool { return r.Header.Get("X-Refresh") != "" }

// page is the handler of a route.
func (c *Console) page(templates *template.Template, answer func(*Request) error) http.Handler {
	turns := make(lane, pagesAtOnce)
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		e := c.o.Host.Entry()
		if e.Starting != "" {
			c.showStart(w, e)
			return
		}
		v := c.identify(q, e)
		if v.user == "" {
			askToLogIn(w, q)
			return
		}
		ctx, cancel := context.WithCancelCause(q.Context())
		defer cancel(nil)
		defer context.AfterFunc(c.ctx, func() { cancel(errStopping) })()
		r := &Request{Request: q.WithContext(ctx), User: v.user, console: c, w: w, templates: templates,
			entry: e, visitor: v, cancel: cancel, endTurn: func() {}}
		r.limit = c.o.Env.Clock.AfterFunc(answerMax, func() { cancel(context.DeadlineExceeded) })
		defer r.limit.Stop()
		r.finish(contained(c.o.Log, func() error { return r.serve(turns, answer) }))
	})
}

func (r *Request) serve(turns lane, answer func(*Request) error) (err error) {
	if r.entry.Hangs != "" {
		return &refusal{http.StatusServiceUnavailable, r.entry.Hangs + ". Meanwhile, use the console of another broker"}
	}
	if err := r.ParseForm(); err != nil { // or else a form that was cut off would count as one with empty fields
		return failure.Usagef("the request cannot be read: %v", err)
	}
	if r.seat, err = r.console.seats.take(r.User, addressOf(r.Request), r.entry.Address); err != nil {
		return err
	}
	defer r.console.seats.leave(r.seat)
	leave, err := turns.enter(r.Context(), r.console.o.Env.Clock, turnWait)
	if err != nil {
		return err
	}
	defer leave()
	r.endTurn = leave
	r.limit.Reset(answerMax)
	defer r.closeClients()
	if r.Method == http.MethodPost {
		defer r.seat.cache.forget()
	}
	r.Conn, r.Admin = r.seat.app, kadm.NewClient(r.seat.app.Client)
	r.Surveyor = r.seat.surveyor
	return answer(r)
}

// NewClient is a client of the user for this request alone, to consume or produce with. It is closed with the request.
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

// Redirect answers a form with the address of a page, which shows the notice once, and only in this browser.
func (r *Request) Redirect(url, notice string) error {
	r.leaveNotice(notice)
	r.w.Header().Set("Location", ownPath(url))
	r.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// Download answers with a file, which the browser saves and never shows.
func (r *Request) Download(filename string, body []byte) error {
	r.w.Header().Set("Content-Type", "application/octet-stream")
	r.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": filename}))
	_, _ = r.w.Write(body) // a browser that went away
	return nil
}

// How old the shared picture of the cluster may be.
const (
	pictureEvery   = 2 * time.Second
	openDoorsEvery = 15 * time.Second
)

// IsLarge reports whether the cluster has too many partitions to ask for all at once.
func (r *Request) IsLarge() bool { return r.entry.Large }

// TopicCount is how many topics the user may see. It is cached.
func (r *Request) TopicCount() (int, error) {
	return CachedWhileUnchanged(r, "topic count", pictureEvery, func(ctx context.Context) (n int, err error) {
		err = ops.EachTopic(ctx, r.Conn.Client.SeedBrokers()[0], func(*kmsg.MetadataResponseTopic) { n++ })
		return n, err
	})
}

// SeesCluster reports whether the user may describe the cluster. Asking this is no refusal in the audit log.
func (r *Request) SeesCluster() bool {
	sees, err := r.MaySeeCluster()
	return err == nil && sees
}

// MaySeeCluster is SeesCluster for a page that must not take a failure for a refusal.
func (r *Request) MaySeeCluster() (bool, error) {
	return cachedSmall(r, "sees the cluster", pictureEvery, func(ctx context.Context) (bool, error) {
		q := kmsg.NewPtrDescribeClusterRequest()
		q.IncludeClusterAuthorizedOperations = true
		answer, err := r.Conn.Client.SeedBrokers()[0].RetriableRequest(ctx, q)
		if err != nil {
			return false, err
		}
		allowed := kadm.DecodeACLOperations(answer.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations)
		return slices.Contains(allowed, kadm.OpDescribe), nil
	})
}

// MustSeeCluster is the error of a page that is only for those who may describe the cluster.
func (r *Request) MustSeeCluster() error {
	sees, err := r.MaySeeCluster()
	if err == nil && !sees {
		return &ops.Answered{Err: kerr.ClusterAuthorizationFailed, Message: string(r.User) + " needs the right DESCRIBE on the cluster"}
	}
	return err
}

// Doors lead to the reports of all members. A user who may not describe the cluster has none. They are cached.
func (r *Request) Doors() ([]ops.Door, error) {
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
	// Finding them takes a question to every broker. Those that are open stay so while the same brokers live.
	key := fmt.Sprint(brokers.NodeIDs())
	doors, err := cachedSmall(r, key, openDoorsEvery, find)
	if err != nil || !slices.ContainsFunc(doors, ops.Door.IsShut) {
		return doors, err
	}
	return r.doorsAgain(key+" with some shut", brokers, doors)
}

// doorsAgain gives slow brokers more time. The page goes on with the first doors meanwhile, unless even that of its own
// broker is shut: this one is not frozen, so the machine is busy.
func (r *Request) doorsAgain(key string, brokers kadm.BrokerDetails, first []ops.Door) ([]ops.Door, error) {
	find := func(ctx context.Context) ([]ops.Door, error) {
		return ops.WithUnlisted(ops.DoorsAgain(ctx, r.Conn, r.Admin, brokers)), ctx.Err()
	}
	if !slices.ContainsFunc(first, func(d ops.Door) bool { return d.Broker == int32(r.entry.Broker) && !d.IsShut() }) {
		return cachedSmall(r, key, pictureEvery, find)
	}
	doors, err := CachedIfReady(r, key, pictureEvery, find)
	if errors.Is(err, ErrPending) {
		return first, nil
	}
	return doors, err
}

// Brokers are the live ones, by their ids. They are cached. Admin.BrokerMetadata may answer with what was so minutes ago.
func (r *Request) Brokers() (kadm.BrokerDetails, error) {
	return cachedSmall(r, "brokers", pictureEvery/2, func(ctx context.Context) (brokers kadm.BrokerDetails, err error) {
		q := kmsg.NewPtrMetadataRequest()
		q.Topics = []kmsg.MetadataRequestTopic{} // null would be all
		answer, err := r.Conn.Client.SeedBrokers()[0].RetriableRequest(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, b := range answer.(*kmsg.MetadataResponse).Brokers {
			brokers = append(brokers, kadm.BrokerDetail{NodeID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack})
		}
		slices.SortFunc(brokers, func(a, b kadm.BrokerDetail) int { return cmp.Compare(a.NodeID, b.NodeID) })
		return brokers, nil
	})
}

// Planned reads a route that the active controller answers, through this broker. It needs the right to describe the cluster.
// The error is connect.ErrNoSuchReport where the controller is too old.
func Planned[T any](ctx context.Context, r *Request, route string) (report T, err error) {
	err = ops.AskAt(ctx, r.Surveyor, r.Surveyor.Client.SeedBrokers()[0], route, &report)
	return report, err
}
