package api_test

import (
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type (
	quotaEntry = kmsg.AlterClientQuotasRequestEntry
	quotaOp    = kmsg.AlterClientQuotasRequestEntryOp
)

// quotaOf returns a quota change for an entity written as "user=a client-id=". An empty name means the default
// entity.
func quotaOf(entity string, ops ...quotaOp) (e quotaEntry) {
	for part := range strings.FieldsSeq(entity) {
		kind, name, _ := strings.Cut(part, "=")
		x := kmsg.AlterClientQuotasRequestEntryEntity{Type: kind}
		if name == `""` {
			x.Name = text("")
		} else if name != "" {
			x.Name = &name
		}
		e.Entity = append(e.Entity, x)
	}
	e.Ops = ops
	return e
}

func quotaSet(key string, value float64) quotaOp { return quotaOp{Key: key, Value: value} }

func quotaRemove(key string) quotaOp { return quotaOp{Key: key, Remove: true} }

func alterQuotas(entries ...quotaEntry) *kmsg.AlterClientQuotasRequest {
	q := kmsg.NewPtrAlterClientQuotasRequest()
	q.Version, q.Entries = 1, entries
	return q
}

// quotasOf builds a DescribeClientQuotas request. A component is "user=a" for an exact match, "user=" for the
// default, or "user" for any.
func quotasOf(strict bool, components ...string) *kmsg.DescribeClientQuotasRequest {
	q := kmsg.NewPtrDescribeClientQuotasRequest()
	q.Version, q.Strict = 1, strict
	for _, c := range components {
		kind, name, named := strings.Cut(c, "=")
		x := kmsg.DescribeClientQuotasRequestComponent{EntityType: kind, MatchType: kmsg.QuotasMatchTypeAny}
		if named && name == "" {
			x.MatchType = kmsg.QuotasMatchTypeDefault
		} else if named {
			x.MatchType, x.Match = kmsg.QuotasMatchTypeExact, &name
		}
		q.Components = append(q.Components, x)
	}
	return q
}

// quotaQuestions returns requests about the quotas of users, client ids and IP addresses.
func quotaQuestions() []question {
	const produce, consume, percent = "producer_byte_rate", "consumer_byte_rate", "request_percentage"
	const connections, mutations = "connection_creation_rate", "controller_mutation_rate"
	one := func(value float64) quotaOp { return quotaSet(produce, value) }
	validate := alterQuotas(quotaOf("user=v", one(1)), quotaOf("user=v2", one(-1)))
	validate.ValidateOnly = true
	match := func(kind string, matchType int8, name *string) kmsg.Request {
		q := quotasOf(false)
		q.Components = []kmsg.DescribeClientQuotasRequestComponent{{EntityType: kind, Match: name,
			MatchType: kmsg.QuotasMatchType(matchType)}}
		return q
	}
	list := []question{
		{name: "set", q: alterQuotas(
			quotaOf("user=a", one(1024), quotaSet(consume, 2048), quotaSet(percent, 12.5), quotaSet(mutations, 0.5)),
			quotaOf("user=a client-id=c", one(1)), quotaOf("user=a client-id=", one(2)), quotaOf("user=", one(3)),
			quotaOf("user= client-id=c", one(4)), quotaOf("user= client-id=", one(5)), quotaOf("client-id=c", one(6)),
			quotaOf("client-id=", one(7)), quotaOf("ip=127.0.0.9", quotaSet(connections, 8)), quotaOf("ip=", quotaSet(connections, 9)),
			quotaOf("client-id=d user=b", one(10)))},
		{name: "validate only", q: validate},
		{name: "all", q: quotasOf(false)},
		{name: "all, strictly", q: quotasOf(true)},
		{name: "values of an unknown kind", q: alterQuotas(quotaOf("user=x", quotaSet("bogus", 1)))},
		{name: "remove an unknown kind", q: alterQuotas(quotaOf("user=x", quotaRemove("bogus")))},
		{name: "remove what is not set", q: alterQuotas(quotaOf("user=x", quotaRemove(produce)))},
		{name: "connections of a user", q: alterQuotas(quotaOf("user=x", quotaSet(connections, 1)))},
		{name: "bytes of an address", q: alterQuotas(quotaOf("ip=127.0.0.8", one(1)))},
		{name: "no changes", q: alterQuotas(quotaOf("user=x"))},
		{name: "nothing", q: alterQuotas()},
		{name: "no entity", q: alterQuotas(quotaOf("", one(1)))},
		{name: "an unknown entity", q: alterQuotas(quotaOf("planet=x", one(1)))},
		{name: "one kind of entity twice", q: alterQuotas(quotaOf("user=x user=y", one(1)))},
		{name: "an address of a user", q: alterQuotas(quotaOf("user=x ip=127.0.0.8", one(1)))},
		{name: "an empty user", q: alterQuotas(quotaOf(`user=""`, one(1)))},
		{name: "no address", q: alterQuotas(quotaOf("ip=1.2.3", quotaSet(connections, 1)), quotaOf("ip=a:b", quotaSet(connections, 1)))},
		{name: "an address of version 6", q: alterQuotas(quotaOf("ip=0:0:0:0:0:0:0:1", quotaSet(connections, 1)))},
		{name: "one entity twice", q: alterQuotas(quotaOf("user=twice", one(1)), quotaOf("user=twice", quotaSet(consume, 1)))},
		{name: "one value twice", q: alterQuotas(quotaOf("user=two", one(1), one(2)))},
		{name: "set and remove", q: alterQuotas(quotaOf("user=three", one(1), quotaRemove(produce)))},
		{name: "a good and a bad change", q: alterQuotas(quotaOf("user=good", one(1)), quotaOf("user=bad", one(1), quotaSet("bogus", 1)))},
		{name: "a strange name", q: alterQuotas(quotaOf("user=CN=a,O=\"ü%2B", one(1)))},
		{name: "after that", q: quotasOf(false)},
		{name: "a user", q: quotasOf(false, "user=a")},
		{name: "a user, strictly", q: quotasOf(true, "user=a")},
		{name: "the default user", q: quotasOf(false, "user=")},
		{name: "any user, strictly", q: quotasOf(true, "user")},
		{name: "a user and any client", q: quotasOf(true, "user=a", "client-id")},
		{name: "any address", q: quotasOf(false, "ip")},
		{name: "nobody", q: quotasOf(false, "user=nobody")},
		{name: "any user and address", q: quotasOf(false, "user", "ip")},
		{name: "users twice", q: quotasOf(false, "user=a", "user=b")},
		{name: "an unknown kind of entity", q: quotasOf(false, "planet")},
		{name: "an empty kind of entity", q: quotasOf(false, "=a")},
		{name: "an unknown match", q: match("user", 3, nil)},
		{name: "exactly nothing", q: match("user", 0, nil)},
		{name: "the default with a name", q: match("user", 1, text("a"))},
		{name: "any with a name", q: match("user", 2, text("a"))},
		{name: "remove", q: alterQuotas(quotaOf("user=a", quotaRemove(produce), quotaRemove(consume), quotaRemove(percent)),
			quotaOf("user=a client-id=c", quotaRemove(produce)))},
		{name: "what is left of a user", q: quotasOf(false, "user=a")},
	}
	for _, x := range []struct {
		name  string
		value float64
	}{{"0", 0}, {"-1", -1}, {"1.5", 1.5}, {"1e20", 1e20}, {"NaN", math.NaN()}, {"infinity", math.Inf(1)},
		{"3e9", 3e9}, {"0.0000001", 1e-7}} {
		for _, key := range []string{produce, percent, mutations} {
			list = append(list, question{name: key + " " + x.name, q: alterQuotas(quotaOf("user=values", quotaSet(key, x.value)))})
		}
		list = append(list, question{name: connections + " " + x.name, q: alterQuotas(quotaOf("ip=", quotaSet(connections, x.value)))})
	}
	return append(list, question{name: "values that were taken", q: quotasOf(false, "user=values")})
}

// quotaDifferences lists the quota responses that deliberately differ from Kafka's.
func quotaDifferences() []difference {
	const file = "49_quotas"
	var out []difference
	for _, x := range []struct{ why, question, fact string }{
		{"an address is one in every part", "no address", "Entries[ip=1.2.3]"},
		{"an address is one in every part", "", "Entries[ip=1.2.3]."},
		{"the short form", "", "Entries[ip=0:0:0:0:0:0:0:1].Values"},
		{"the short form", "", "Entries[ip=::1].Values"},
		{"nobody knows which one is meant", "one kind of entity twice", "Entries[user="},
		{"nobody knows which one is meant", "", "Entries[user=y].Values"},
		{"nobody knows which one is meant", "", "Entries[user=twice].Values"},
		{"a typing error", "producer_byte_rate NaN", "Entries[user=values].Error"},
		{"a typing error", "request_percentage NaN", "Entries[user=values].Error"},
		{"a typing error", "controller_mutation_rate NaN", "Entries[user=values].Error"},
		{"a typing error", "connection_creation_rate NaN", "Entries[ip=(default)].Error"},
		{"Kafka takes it for 0, which it refuses", "producer_byte_rate 0.0000001", "Entries[user=values].Error"},
		{"Kafka takes it for 0, which it refuses", "connection_creation_rate 0.0000001", "Entries[ip=(default)].Error"},
		{"Kafka takes it for 0, which it refuses", "values that were taken", "Entries[user=values].Values[producer_byte_rate].Value"},
	} {
		out = append(out, difference{file, x.question, x.fact, x.why})
	}
	return out
}
