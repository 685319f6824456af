package security

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// applier reads and changes the SCRAM users, ACLs and quotas of a cluster.
type applier struct {
	cl  *kgo.Client
	adm *kadm.Client
}

func (x applier) read(ctx context.Context) (currentState, error) {
	has := currentState{map[kafka.Principal][]access.Rule{}, map[quota.Entity]quota.Values{}, map[string][]kadm.ScramMechanism{}}
	rules, err := accessadmin.FindACLs(ctx, x.cl, access.Everything())
	if err != nil {
		return has, fmt.Errorf("read the ACLs: %w", err)
	}
	for _, r := range rules {
		has.rules[r.Principal] = append(has.rules[r.Principal], r)
	}
	users, err := x.adm.DescribeUserSCRAMs(ctx)
	if err = cmp.Or(err, users.Error()); err != nil {
		return has, fmt.Errorf("read the users: %w", err)
	}
	for name, u := range users {
		for _, c := range u.CredInfos {
			has.mechanisms[name] = append(has.mechanisms[name], c.Mechanism)
		}
		slices.Sort(has.mechanisms[name])
	}
	quotas, err := x.adm.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return has, fmt.Errorf("read the quotas: %w", err)
	}
	for _, q := range quotas {
		var values quota.Values
		for _, v := range q.Values {
			if kind, known := quota.KindOf(v.Key); known {
				values[kind] = v.Value
			}
		}
		has.quotas[entityFrom(q.Entity)] = values
	}
	return has, nil
}

// entityFrom converts a quota entity from the admin client's form; it is the inverse of entityOf. It returns the
// zero entity if a component has an unknown type.
func entityFrom(parts kadm.ClientQuotaEntity) (e quota.Entity) {
	for _, c := range parts {
		switch part := e.Part(c.Type); {
		case part == nil:
			return quota.Entity{}
		case c.Name == nil:
			*part = quota.Everybody()
		default:
			*part = quota.Only(*c.Name)
		}
	}
	return e
}

// changesMax is the most changes sent in one request. Brokers accept up to 1,000.
const changesMax = 500

func inStage(changes []*change, s stage) []*change {
	return slices.DeleteFunc(slices.Clone(changes), func(c *change) bool { return c.stage != s })
}

// check has the brokers validate the quota changes without applying them. Kafka's protocol has no validate-only
// mode for ACLs and SCRAM users.
func (x applier) check(ctx context.Context, changes []*change) error {
	for batch := range slices.Chunk(slices.Concat(inStage(changes, setQuota), inStage(changes, removeQuota)), changesMax) {
		if err := cmp.Or(alterQuotas(ctx, batch, x.adm.ValidateAlterClientQuotas), firstRefusal(batch)); err != nil {
			return err
		}
	}
	return nil
}

// run applies the changes stage by stage. It stops after the first request in which any change fails.
func (x applier) run(ctx context.Context, changes []*change) error {
	for s := range stages {
		size := changesMax
		if s == setPassword || s == removePassword {
			size = 1
		}
		for batch := range slices.Chunk(inStage(changes, s), size) {
			if err := x.send(ctx, batch); err != nil {
				for _, c := range batch {
					c.refusal = err
				}
			}
			for _, c := range batch {
				c.done = c.refusal == nil
			}
			if err := firstRefusal(batch); err != nil {
				return err
			}
		}
	}
	return nil
}

func firstRefusal(batch []*change) error {
	for _, c := range batch {
		if c.refusal != nil {
			return fmt.Errorf("%s: %s %s: %w", c.of, c.verb, c.text, c.refusal)
		}
	}
	return nil
}

// send applies a batch of changes of one stage, and stores the broker's error, if any, in each change.
func (x applier) send(ctx context.Context, batch []*change) error {
	switch first := batch[0]; first.stage {
	case addDeny, addAllow:
		return x.alterRules(ctx, batch, accessadmin.CreateACLs)
	case removeAllow, removeDeny:
		return x.alterRules(ctx, batch, accessadmin.DeleteACLs)
	case setQuota, removeQuota:
		return alterQuotas(ctx, batch, x.adm.AlterClientQuotas)
	case removePassword:
		return accessadmin.NewPassword{User: first.of.name(), Has: first.mechanisms}.Set(ctx, x.adm)
	default:
		if err := first.password.save(); err != nil {
			return err
		}
		return accessadmin.NewPassword{User: first.of.name(), Password: first.password.text, Iterations: accessadmin.DefaultIterations,
			Want: first.mechanisms}.Set(ctx, x.adm)
	}
}

func (x applier) alterRules(ctx context.Context, batch []*change,
	alter func(context.Context, *kgo.Client, []access.Rule) ([]error, error)) error {
	rules := make([]access.Rule, len(batch))
	for i, c := range batch {
		rules[i] = c.rule
	}
	refusals, err := alter(ctx, x.cl, rules)
	for i, refusal := range refusals {
		batch[i].refusal = refusal
	}
	return err
}

func alterQuotas(ctx context.Context, batch []*change,
	alter func(context.Context, []kadm.AlterClientQuotaEntry) (kadm.AlteredClientQuotas, error)) error {
	var entries []kadm.AlterClientQuotaEntry
	places := map[quota.Entity]int{} // A request may list each entity only once, so remember its index in `entries`.
	for _, c := range batch {
		i, ok := places[c.of.entity]
		if !ok {
			i, entries = len(entries), append(entries, kadm.AlterClientQuotaEntry{Entity: entityOf(c.of.entity)})
			places[c.of.entity] = i
		}
		entries[i].Ops = append(entries[i].Ops, c.quota)
	}
	answers, err := alter(ctx, entries)
	if err != nil {
		return err
	}
	byEntity := map[quota.Entity]kadm.AlteredClientQuota{}
	for _, r := range answers {
		byEntity[entityFrom(r.Entity)] = r
	}
	for _, c := range batch {
		if r, answered := byEntity[c.of.entity]; !answered {
			c.refusal = fmt.Errorf("the broker did not answer for %s", c.of)
		} else if r.Err != nil {
			c.refusal = &ops.BrokerError{Err: r.Err, Message: r.ErrMessage}
		}
	}
	return nil
}
