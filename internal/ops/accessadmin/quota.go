package accessadmin

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// AmountText formats a quota value for display. Byte rates get a unit, such as "1.0 MiB/s".
func AmountText(key string, v float64) string {
	if k, _ := quota.KindOf(key); IsByteRate(k) && v < 1<<62 {
		return units.Rate(int64(v))
	}
	return strconv.FormatFloat(v, 'g', -1, 64)
}

// QuotaLine is one quota value formatted for display. User, ClientID and Address are each a name, "(default)", or
// empty.
type QuotaLine struct {
	User, ClientID, Address, Quota, Value string
	Entity                                kadm.ClientQuotaEntity
}

// QuotaLines returns one line for each value of each quota entity.
func QuotaLines(all kadm.DescribedClientQuotas) (lines []QuotaLine) {
	for _, q := range all {
		names := map[string]string{}
		for _, c := range q.Entity {
			names[c.Type] = "(default)"
			if c.Name != nil {
				names[c.Type] = display.Clean(*c.Name)
			}
		}
		for _, v := range q.Values {
			lines = append(lines, QuotaLine{User: names[quota.TypeUser], ClientID: names[quota.TypeClientID], Address: names[quota.TypeIP],
				Quota: v.Key, Value: AmountText(v.Key, v.Value), Entity: q.Entity})
		}
	}
	return lines
}

// EntityText describes a quota entity, such as "user ann with each client-id".
func EntityText(e kadm.ClientQuotaEntity) string {
	var parts []string
	for _, c := range e {
		if c.Name == nil {
			parts = append(parts, "each "+c.Type)
		} else {
			parts = append(parts, c.Type+" "+display.Clean(*c.Name))
		}
	}
	return strings.Join(parts, " with ")
}

// WildcardIn returns the type of the entity's first component that has the name "*", or "" if there is none. A quota
// reads that name literally, whereas an ACL reads it as everybody.
func WildcardIn(e kadm.ClientQuotaEntity) string {
	for _, c := range e {
		if display.Deref(c.Name) == access.Wildcard {
			return c.Type
		}
	}
	return ""
}

// QuotaWarning returns a warning if a name in the entity is unlikely to match the clients that were meant, and ""
// otherwise.
func QuotaWarning(e kadm.ClientQuotaEntity) string {
	for _, c := range e {
		name, isUser := display.Deref(c.Name), c.Type == quota.TypeUser
		likely := strings.TrimSpace(name)
		if isUser {
			likely = strings.TrimSpace(strings.TrimPrefix(likely, "User:"))
		}
		switch {
		case isUser && strings.HasPrefix(name, access.GroupPrefix):
			return "A quota for " + display.Clean(name) + " limits nobody in that group, because quotas match only a user's own " +
				"name. Set a quota for each member, or a default for all users."
		case likely == access.Wildcard:
			return fmt.Sprintf("A quota for the %s %q matches only that exact name. The default quota applies to each %[1]s.", c.Type, name)
		case likely != name:
			return fmt.Sprintf("A quota for the %s %q does not limit %q, because quotas match a name exactly.", c.Type, name, likely)
		}
	}
	return ""
}

// MatchOf converts a quota entity to the DescribeClientQuotas filter that matches it.
func MatchOf(e kadm.ClientQuotaEntity) (list []kadm.DescribeClientQuotaComponent) {
	for _, c := range e {
		match := kmsg.QuotasMatchTypeExact
		if c.Name == nil {
			match = kmsg.QuotasMatchTypeDefault
		}
		list = append(list, kadm.DescribeClientQuotaComponent{Type: c.Type, MatchName: c.Name, MatchType: match})
	}
	return list
}

// QuotasOf returns the quotas that are set for exactly this entity.
func QuotasOf(ctx context.Context, adm *kadm.Client, e kadm.ClientQuotaEntity) (values kadm.ClientQuotaValues, err error) {
	all, err := adm.DescribeClientQuotas(ctx, true, MatchOf(e))
	for _, q := range all {
		values = append(values, q.Values...)
	}
	return values, err
}

// QuotaSender is kadm's AlterClientQuotas, or its ValidateAlterClientQuotas, which changes nothing.
type QuotaSender func(context.Context, []kadm.AlterClientQuotaEntry) (kadm.AlteredClientQuotas, error)

// AlterQuota sends changes of one entity's quotas. The error includes the broker's message.
func AlterQuota(ctx context.Context, send QuotaSender, e kadm.ClientQuotaEntity, changes ...kadm.AlterClientQuotaOp) error {
	answers, err := send(ctx, []kadm.AlterClientQuotaEntry{{Entity: e, Ops: changes}})
	if err != nil {
		return err
	}
	for _, r := range answers {
		if r.Err != nil {
			return &ops.BrokerError{Err: r.Err, Message: r.ErrMessage}
		}
	}
	return nil
}

// IsByteRate reports whether a quota is in bytes per second.
func IsByteRate(kind quota.Kind) bool {
	return kind == quota.ProducedBytes || kind == quota.ConsumedBytes
}

// ParseLimit parses the limit of the named quota. Only a byte rate may have a size's unit, and only request_percentage a
// percent sign. `plain` is the limit as `holdfast quota set` takes it.
func ParseLimit(key, typed string) (value float64, plain string, _ error) {
	kind, _ := quota.KindOf(key) // The brokers refuse an unknown quota.
	suffix, example := "/s", "50"
	if kind == quota.RequestTime {
		suffix, example = "%", "50 or 50%"
	}
	plain = strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(typed), suffix))
	value, err := strconv.ParseFloat(plain, 64)
	isNumber := err == nil
	if IsByteRate(kind) {
		value, isNumber = units.ParseRate(plain)
		example = "1000000 or 10MiB"
	}
	if !isNumber {
		return 0, "", failure.Usagef("the limit of %s must be a number such as %s, but is %q", key, example, typed)
	}
	return value, plain, nil
}
