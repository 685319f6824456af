package api

import (
	"fmt"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/quota"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/quotasvc"
)

// quotasOf returns the quotas that apply to the request's client, or nil if the client is not limited.
func (a *API) quotasOf(r *Request) *quotasvc.ClientQuotas {
	limits := a.o.Quorum.Image().Quotas()
	if limits.Len() == 0 || isBroker(r.Conn) || r.Conn.NeedsLogin() || r.Conn.Principal == kafka.Operator {
		r.Conn.Throttle.ForgetQuotas()
		return nil
	}
	id := r.clientID()
	// Truncate the id, because it is stored and no quota can match a longer one.
	id = id[:min(len(id), controller.QuotaTextMax)]
	return a.meter.QuotasFor(&r.Conn.Throttle, limits, quotasvc.Identity{User: r.Conn.Principal, ClientID: id, Host: r.Conn.Host()})
}

// noteThrottling records a throttled client for `holdfast quota list`. The client id is cut like a producer's, so that
// `holdfast producer describe` finds the row.
func (a *API) noteThrottling(who quotasvc.Identity, k quota.Kind, limit quota.Limit, delay time.Duration) {
	a.o.Signs.NoteThrottling(drop.Throttling{User: who.User, ClientID: sanitizeText(who.ClientID, clientIDMax), Host: who.Host,
		Quota: k.String(), Limit: limit.Rate, SetFor: limit.SetFor.String(), Seconds: delay.Seconds()})
}

// metered calls `begin` for a client that has quotas, and charges the client for the produced bytes and the
// processing time. Package server charges the time for reading the request and writing the response.
func (a *API) metered(r *Request, s *quotasvc.ClientQuotas, begin func(*API, *Request) (*Reply, Pending)) (*Reply, Pending) {
	if r.Header.Key == wire.KeyProduce {
		s.Spend(quota.ProducedBytes, float64(len(r.body)))
	}
	w := s.Begin()
	r.work = w
	reply, pending := begin(a, r)
	w.Count()
	return reply, pending
}

// waits pauses (true) or resumes (false) the accounting of request time, so that time spent blocked is not charged
// to the client's quota.
func (r *Request) waits(begins bool) {
	switch {
	case r.work == nil:
	case begins:
		r.work.Count()
	default:
		r.work.Resume()
	}
}

// throttle returns the ThrottleTimeMs for the response to this request.
func (r *Request) throttle() int32 {
	if r.work != nil {
		r.work.Count()
	}
	return int32((r.Conn.Throttle.ThrottledFor() + time.Millisecond - 1) / time.Millisecond)
}

// strictSince holds the first version of each API whose clients understand THROTTLING_QUOTA_EXCEEDED. Requests of
// older versions succeed, and the client is only throttled.
var strictSince = map[kafka.APIKey]int16{wire.KeyCreateTopics: 6, wire.KeyCreatePartitions: 3, wire.KeyDeleteTopics: 5,
	wire.KeyStreamsGroupHeartbeat: 0}

// mayMutate charges the partitions that a command creates or deletes to the client's controller mutation quota. If
// the quota is exhausted, it returns an error for the request versions in strictSince, and only throttles the
// client for all other requests.
func (a *API) mayMutate(r *Request, command controller.Command) error {
	s := a.quotasOf(r)
	if s == nil {
		return nil
	}
	n := a.mutations(command)
	if n == 0 {
		return nil
	}
	if since, known := strictSince[r.Header.Key]; !known || r.Header.Version < since {
		s.Spend(quota.Mutations, float64(n))
		return nil
	}
	in, ok := s.TrySpend(quota.Mutations, float64(n))
	if ok {
		return nil
	}
	return &controller.Error{Code: kafka.ErrThrottlingQuotaExceeded, Message: fmt.Sprintf(
		"%s has created or deleted too many partitions: its quota is %g a second; try again in %s", r.Conn.Principal,
		s.Rate(quota.Mutations), in.Round(time.Second))}
}

// mutations returns the number of partitions that a command creates or deletes if it succeeds.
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
