package api

// reportUsage handles ReportUsage (key 30010), in which another broker reports its clients' quota usage.

import (
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
)

func (a *API) reportUsage(r *Request, from auth.Identity, q *wire.ReportUsageRequest) *Reply {
	list := make([]usage.Report, 0, len(q.Accounts))
	for _, x := range q.Accounts {
		list = append(list, usage.Report{ID: x.ID, Use: quota.Use{Consumed: x.Given, Throttled: x.Wants}})
	}
	a.meter.Accounts.Receive(from.Broker, list[:min(len(list), usage.ReportMax)], a.o.Clock.Now())
	out := wire.NewReportUsageResponse()
	return respond(r, &out)
}

// Usage returns this broker's quota usage since the last call, as a request for the other brokers. It returns nil
// if no quota was used. The parameter `brokers` is the number of live brokers, including this one.
func (a *API) Usage(brokers int) *wire.ReportUsageRequest {
	list := a.meter.Accounts.Report(brokers, a.o.Clock.Now())
	if len(list) == 0 {
		return nil
	}
	q := wire.NewReportUsageRequest()
	for _, x := range list {
		q.Accounts = append(q.Accounts, wire.ReportUsageRequestAccount{ID: x.ID, Given: x.Consumed, Wants: x.Throttled})
	}
	return &q
}
