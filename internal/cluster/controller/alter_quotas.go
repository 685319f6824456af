package controller

import (
	"unicode/utf8"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

// These constants limit client quotas.
const (
	QuotaStep    = 1_000   // QuotaStep is the maximum number of entities, and also of quota values, in one command.
	QuotasMax    = 100_000 // QuotasMax is the maximum number of quota values in the cluster.
	QuotaTextMax = 1_000   // QuotaTextMax is the maximum length in bytes of a user name or client id in a quota.
)

// AlterQuotas is the command that changes client quotas. The changes of each entity are applied atomically,
// independently of other entities.
type AlterQuotas struct {
	Entities     []QuotaChange `json:"Entities"`
	ValidateOnly bool          `json:"ValidateOnly"`
}

// QuotaChange lists the quota changes for one entity (a user, a client id, both, or an address).
type QuotaChange struct {
	Of     quota.Entity `json:"Of"`
	Values []QuotaValue `json:"Values"`
}

// QuotaValue sets or removes a quota.
type QuotaValue struct {
	Key    string  `json:"Key"`
	Value  float64 `json:"Value"`
	Remove bool    `json:"Remove"`
}

// QuotaResult is the outcome of one entity's quota changes.
type QuotaResult struct {
	Code    kafka.ErrorCode `json:"Code"`
	Message string          `json:"Message"`
}

func (c AlterQuotas) decide(d *decision) (Reply, error) {
	values, times := 0, map[quota.Entity]int{}
	for _, x := range c.Entities {
		values += len(x.Values)
		times[x.Of]++
	}
	if len(c.Entities) > QuotaStep || values > QuotaStep {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "%d quotas of %d entities in one request, at most %d",
			values, len(c.Entities), QuotaStep)
	}
	var reply Reply
	count := d.image.Quotas().Len()
	for _, x := range c.Entities {
		var result QuotaResult
		records, more, err := d.alterQuota(x, count)
		if times[x.Of] > 1 {
			err = refuse(kafka.ErrInvalidRequest, "the request names %s more than once", x.Of)
		}
		if err != nil {
			result.Code, result.Message = err.Code, err.Message
		} else if !c.ValidateOnly {
			count += more
			d.emit(records...)
		}
		reply.Quotas = append(reply.Quotas, result)
	}
	return reply, nil
}

// alterQuota returns the metadata records for one entity's changes. `more` is the net change in the number of
// quotas.
func (d *decision) alterQuota(x QuotaChange, count int) (records []meta.Record, more int, refused *Error) {
	for _, kind := range quota.Types() {
		if text := x.Of.Part(kind).Text; len(text) > QuotaTextMax || !utf8.ValidString(text) {
			return nil, 0, refuse(kafka.ErrInvalidRequest, "the %s %q is too long or not valid UTF-8; it may have %d bytes",
				kind, clip(text), QuotaTextMax)
		}
	}
	if !x.Of.IsValid() {
		return nil, 0, refuse(kafka.ErrInvalidRequest, "a quota is for a user, a client id, both together, or an address")
	}
	now, named := d.image.Quotas().Of(x.Of), map[string]bool{}
	for _, v := range x.Values {
		if named[v.Key] {
			return nil, 0, refuse(kafka.ErrInvalidRequest, "the request changes %s of %s more than once", clip(v.Key), x.Of)
		}
		named[v.Key] = true
		kind, known := quota.KindOf(v.Key)
		switch {
		case v.Remove && (!known || now[kind] == 0): // The quota to remove does not exist.
		case v.Remove:
			records, more = append(records, &meta.Quota{Of: x.Of, Limits: kind}), more-1
		case !known || !kind.AppliesTo(x.Of):
			return nil, 0, refuse(kafka.ErrInvalidRequest, "there is no quota %q for %s; "+
				"addresses have %s, and users and client ids have %s, %s, %s and %s", clip(v.Key), x.Of,
				quota.Connections, quota.ProducedBytes, quota.ConsumedBytes, quota.RequestTime, quota.Mutations)
		case kind.Check(v.Value) != "":
			return nil, 0, refuse(kafka.ErrInvalidRequest, "%s cannot be %g: %s", kind, v.Value, kind.Check(v.Value))
		case now[kind] != v.Value:
			records = append(records, &meta.Quota{Of: x.Of, Limits: kind, Value: v.Value})
			if now[kind] == 0 {
				more++
			}
		}
	}
	if more > 0 && count+more > QuotasMax {
		return nil, 0, refuse(kafka.ErrPolicyViolation, "the cluster has %d quotas, at most %d; one for the default can replace many",
			count, QuotasMax)
	}
	return records, more, nil
}
