package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
)

// quotaTypes maps the entity kinds that have quotas to their names in the Kafka protocol.
var quotaTypes = map[string]string{"user": "user", "client": "client-id", "ip": "ip"}

var mechanisms = map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}

func isMechanism(key string) bool { return mechanisms[key] != 0 }

func (c *configsCall) quotas(ctx context.Context) (found kadm.DescribedClientQuotas, _ error) {
	var filter []kadm.DescribeClientQuotaComponent
	for _, e := range c.entities {
		part := kadm.DescribeClientQuotaComponent{Type: quotaTypes[e.kind], MatchType: kmsg.QuotasMatchTypeAny}
		if e.isDefault {
			part.MatchType = kmsg.QuotasMatchTypeDefault
		} else if e.name != "" {
			part.MatchType, part.MatchName = kmsg.QuotasMatchTypeExact, &e.name
		}
		filter = append(filter, part)
	}
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		found, err = kadm.NewClient(c.client).DescribeClientQuotas(ctx, true, filter)
		return err
	})
	return found, err
}

func (c *configsCall) describeClients(ctx context.Context) error {
	found, err := c.quotas(ctx)
	if err != nil {
		return err
	}
	var lines []string
	for _, q := range found {
		lines = append(lines, quotaLine(q))
	}
	slices.Sort(lines)
	if err := c.print("%s", strings.Join(lines, "")); err != nil || !c.hasPasswords() {
		return err
	}
	return c.describePasswords(ctx, c.entities[0])
}

func (c *configsCall) hasPasswords() bool {
	return len(c.entities) == 1 && c.entities[0].kind == "user" && !c.entities[0].isDefault
}

func quotaLine(q kadm.DescribedClientQuota) string {
	var whose, values []string
	// Sort in reverse, so that the user comes before the client id.
	slices.SortFunc(q.Entity, func(a, b kadm.ClientQuotaEntityComponent) int { return strings.Compare(b.Type, a.Type) })
	for _, part := range q.Entity {
		kind := strings.Replace(part.Type, "user", "user-principal", 1)
		if part.Name == nil {
			whose = append(whose, "the default "+kind)
		} else {
			whose = append(whose, fmt.Sprintf("%s '%s'", kind, display.Clean(*part.Name)))
		}
	}
	for _, v := range q.Values {
		values = append(values, v.Key+"="+javaFloat(v.Value, 64))
	}
	slices.Sort(values)
	return fmt.Sprintf("Quota configs for %s are %s\n", strings.Join(whose, ", "), strings.Join(values, ", "))
}

func (c *configsCall) alterQuotas(ctx context.Context) error {
	var entry kadm.AlterClientQuotaEntry
	for _, e := range c.entities {
		part := kadm.ClientQuotaEntityComponent{Type: quotaTypes[e.kind]}
		if !e.isDefault {
			part.Name = &e.name
		}
		entry.Entity = append(entry.Entity, part)
	}
	for key, text := range c.added {
		value, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return fmt.Errorf("--add-config %s: expected a quota, whose value is a number", key)
		}
		entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: key, Value: value})
	}
	before, err := c.quotas(ctx)
	if err != nil {
		return err
	}
	for _, key := range c.deleted {
		if len(before) == 0 || !slices.ContainsFunc(before[0].Values, func(v kadm.ClientQuotaValue) bool { return v.Key == key }) {
			return fmt.Errorf("--delete-config %s: no such quota is set; --describe shows those that are", key)
		}
		entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: key, Remove: true})
	}
	return c.retry(ctx, func(ctx context.Context) error {
		answers, err := kadm.NewClient(c.client).AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{entry})
		for _, a := range answers {
			err = cmp.Or(err, inKafkasWords(a.Err, a.ErrMessage))
		}
		return err
	})
}

func (c *configsCall) describePasswords(ctx context.Context, user entity) error {
	var users kadm.DescribedUserSCRAMs
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		users, err = kadm.NewClient(c.client).DescribeUserSCRAMs(ctx)
		return cmp.Or(err, users.Error())
	})
	if err != nil {
		return err
	}
	var lines strings.Builder
	for _, u := range users.Sorted() {
		if !user.isAll() && u.User != user.name {
			continue
		}
		var all []string
		for _, info := range u.CredInfos {
			all = append(all, fmt.Sprintf("%s=iterations=%d", info.Mechanism, info.Iterations))
		}
		fmt.Fprintf(&lines, "SCRAM credential configs for user-principal '%s' are %s\n", display.Clean(u.User), strings.Join(all, ", "))
	}
	return c.print("%s", &lines)
}

var credential = regexp.MustCompile(`^(?:iterations=(\d+),)?password=(.+)$`)

// These are the limits that Kafka accepts for SCRAM iterations. The minimum is also its default.
const (
	iterationsMin = 4096
	iterationsMax = 16384
)

func (c *configsCall) alterPasswords(ctx context.Context, user entity) error {
	if !c.hasPasswords() || len(slices.DeleteFunc(c.changedKeys(), isMechanism)) > 0 {
		return errors.New("a SCRAM credential belongs to one named user; change quotas with another command")
	}
	var deleted []kadm.DeleteSCRAM
	for _, key := range c.deleted {
		deleted = append(deleted, kadm.DeleteSCRAM{User: user.name, Mechanism: mechanisms[key]})
	}
	var added []kadm.UpsertSCRAM
	for key, text := range c.added {
		parts := credential.FindStringSubmatch(text)
		if parts == nil {
			return fmt.Errorf("--add-config %s: expected [password=SECRET] or [iterations=NUMBER,password=SECRET]", key)
		}
		n, err := strconv.ParseInt(cmp.Or(parts[1], strconv.Itoa(iterationsMin)), 10, 32)
		if err != nil || n < iterationsMin || n > iterationsMax {
			return fmt.Errorf("--add-config %s: expected %d to %d iterations", key, iterationsMin, iterationsMax)
		}
		added = append(added, kadm.UpsertSCRAM{User: user.name, Mechanism: mechanisms[key], Iterations: int32(n), Password: parts[2]})
	}
	return c.retry(ctx, func(ctx context.Context) error {
		answers, err := kadm.NewClient(c.client).AlterUserSCRAMs(ctx, deleted, added)
		return cmp.Or(err, inKafkasWords(answers[user.name].Err, answers[user.name].ErrMessage))
	})
}
