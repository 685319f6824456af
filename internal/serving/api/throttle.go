package api

import (
	"fmt"
	"strings"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
)

// Whoever uses more than its quota is answered at once, and hears for how long to send nothing
// more (KIP-219). The server reads nothing of the connection meanwhile. What is under way goes on.

// mute is a client's time of silence.
type mute struct {
	until time.Time
	clock clock.Clock
}

// Muted is for how long nothing more is to be read from the client. It may be called at any time.
func (c *Conn) Muted() time.Duration {
	if m := c.muted.Load(); m != nil {
		return max(0, m.until.Sub(m.clock.Now()))
	}
	return 0
}

// Silence lets the client's silence last for at least so long, and returns by how much that is
// longer than before.
func (c *Conn) Silence(by clock.Clock, wait time.Duration) (longer time.Duration) {
	if wait <= 0 {
		return 0
	}
	now := by.Now()
	next := &mute{until: now.Add(wait), clock: by}
	for {
		old := c.muted.Load()
		if old != nil && old.until.After(now) {
			wait = next.until.Sub(old.until)
		}
		if wait <= 0 {
			return 0
		}
		if c.muted.CompareAndSwap(old, next) {
			return wait
		}
	}
}

// spending is what a client may use, by the quotas that were in force when it was looked up.
type spending struct {
	limits   *quota.Limits
	clientID string
	of       map[quota.Kind]allowance // only what is limited
}

type allowance struct {
	account *usage.Account
	rate    float64 // of the cluster or, for time and connections, of each broker
}

// spendingOf returns what the client may use, nil where nothing is limited.
func (a *API) spendingOf(r *Request) *spending {
	limits := a.o.Quorum.Image().Quotas()
	if limits.Len() == 0 || isBroker(r.Conn) || r.Conn.IsStranger() || r.Conn.Principal == kafka.Operator {
		return nil
	}
	s, id := r.Conn.spends.Load(), r.clientID()
	id = id[:min(len(id), controller.QuotaTextMax)] // it is kept, and no quota has a longer one
	if s == nil || s.limits != limits || s.clientID != id {
		_, user, _ := strings.Cut(string(r.Conn.Principal), ":")
		s = &spending{limits: limits, clientID: strings.Clone(id), of: make(map[quota.Kind]allowance)}
		for _, k := range quota.Kinds() {
			if limit, ok := limits.For(k, user, s.clientID); ok {
				s.of[k] = allowance{a.usage.Account(k, limit.Shared, a.o.Clock.Now()), limit.Rate}
			}
		}
		r.Conn.spends.Store(s)
	}
	if len(s.of) == 0 {
		return nil
	}
	return s
}

// spend counts what a client has used, and silences it where that was too much.
func (a *API) spend(r *Request, s *spending, k quota.Kind, amount float64) {
	if x, limited := s.of[k]; limited {
		a.silence(r, k, x.account.Spend(amount, x.rate, a.o.Clock.Now()))
	}
}

func (a *API) silence(r *Request, k quota.Kind, wait time.Duration) {
	a.stats.Waits[k].Add(int64(r.Conn.Silence(a.o.Clock, min(wait, k.PauseMax()))))
}

// metered begins a request of a client that has quotas.
func (a *API) metered(r *Request, s *spending, begin func(*API, *Request) (*Reply, Pending)) (*Reply, Pending) {
	if r.Header.Key == wire.KeyProduce {
		a.spend(r, s, quota.ProducedBytes, float64(len(r.body)))
	}
	w := &work{a: a, of: s, since: a.o.Clock.Now()}
	r.work = w
	reply, pending := begin(a, r)
	w.count(r)
	return reply, pending
}

// work is the time that this broker spends on a request.
type work struct {
	a     *API
	of    *spending
	since time.Time
}

// count charges the client for the time since the last call.
func (w *work) count(r *Request) {
	now := w.a.o.Clock.Now()
	w.a.spend(r, w.of, quota.RequestTime, 100*now.Sub(w.since).Seconds())
	w.since = now
}

// waits begins or ends a time in which the reader waits for somebody else.
func (r *Request) waits(begins bool) {
	switch {
	case r.work == nil:
	case begins:
		r.work.count(r)
	default:
		r.work.since = r.work.a.o.Clock.Now()
	}
}

// throttle is what the answer to a request says of the client's silence, in milliseconds.
func (r *Request) throttle() int32 {
	if r.work != nil {
		r.work.count(r)
	}
	return int32((r.Conn.Muted() + time.Millisecond - 1) / time.Millisecond)
}

// admits counts a new connection from an address, unless there were too many.
func (a *API) admits(ip string) bool {
	limits := a.o.Quorum.Image().Quotas()
	if limits.Len() == 0 {
		return true
	}
	limit, ok := limits.ForAddress(quota.Address(ip))
	if !ok {
		return true
	}
	now := a.o.Clock.Now()
	_, ok = a.usage.Account(quota.Connections, limit.Shared, now).TrySpend(1, limit.Rate, now)
	return ok
}

// strictSince has the first versions whose clients know THROTTLING_QUOTA_EXCEEDED. Older ones
// only have to wait.
var strictSince = map[kafka.APIKey]int16{wire.KeyCreateTopics: 6, wire.KeyCreatePartitions: 3, wire.KeyDeleteTopics: 5}

// mayMutate counts the partitions that a command makes or deletes, and refuses it if the client
// has changed too many lately.
func (a *API) mayMutate(r *Request, command controller.Command) error {
	s := a.spendingOf(r)
	if s == nil {
		return nil
	}
	x, limited := s.of[quota.Mutations]
	n := a.mutations(command)
	if !limited || n == 0 {
		return nil
	}
	now := a.o.Clock.Now()
	if since, known := strictSince[r.Header.Key]; !known || r.Header.Version < since {
		a.silence(r, quota.Mutations, x.account.Spend(float64(n), x.rate, now))
		return nil
	}
	in, ok := x.account.TrySpend(float64(n), x.rate, now)
	if ok {
		return nil
	}
	a.silence(r, quota.Mutations, in)
	return &controller.Error{Code: kafka.ErrThrottlingQuotaExceeded, Message: fmt.Sprintf(
		"%s has created or deleted too many partitions: its quota is %g a second; try again in %s", r.Conn.Principal, x.rate,
		in.Round(time.Second))}
}

// mutations are the partitions that a command makes or deletes if it succeeds.
func (a *API) mutations(command controller.Command) (n int) {
	image := a.o.Quorum.Image()
	switch c := command.(type) {
	case controller.CreateTopics:
		for _, t := range c.Topics {
			switch {
			case c.ValidateOnly:
			case len(t.Assignments) > 0:
				n += len(t.Assignments)
			case t.Partitions == controller.Default:
				n += a.settings().Partitions
			default:
				n += max(0, t.Partitions)
			}
		}
	case controller.CreatePartitions:
		for _, x := range c.Topics {
			if t := image.Served().TopicByName(x.Topic); t != nil && !c.ValidateOnly {
				n += max(0, x.Count-len(t.Partitions))
			}
		}
	case controller.DeleteTopics:
		for _, x := range c.Topics {
			t := image.Served().TopicByName(x.Name)
			if x.Name == "" {
				t = image.Served().TopicByID(x.ID)
			}
			if t != nil {
				n += len(t.Partitions)
			}
		}
	}
	return n
}
