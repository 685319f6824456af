package restorer

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// accessAtOnce is below what each of these commands takes.
const accessAtOnce = 200

// lacked is the access of a point that a cluster does not have.
type lacked struct {
	rules       []access.Rule
	credentials []controller.NewCredential
	quotas      []controller.QuotaChange
	users       map[string]bool
}

// add relies on the records of one entity following each other.
func (l *lacked) add(here *meta.Image, record meta.Record) {
	switch r := record.(type) {
	case *meta.AccessRule:
		if !here.Rules().Has(r.Rule) {
			l.rules = append(l.rules, r.Rule)
		}
	case *meta.Credential: // a user who is here keeps his password, and does not get an old one beside it
		if here.Credential(r.User, meta.SCRAMSHA256) == nil && here.Credential(r.User, meta.SCRAMSHA512) == nil {
			l.users[r.User] = true
			l.credentials = append(l.credentials, controller.NewCredential{User: r.User, Mechanism: r.Mechanism, Iterations: r.Iterations,
				Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey})
		}
	case *meta.Quota:
		if here.Quotas().Of(r.Of)[r.Limits] > 0 {
			return
		}
		if len(l.quotas) == 0 || l.quotas[len(l.quotas)-1].Of != r.Of {
			l.quotas = append(l.quotas, controller.QuotaChange{Of: r.Of})
		}
		last := &l.quotas[len(l.quotas)-1]
		last.Values = append(last.Values, controller.QuotaValue{Key: r.Limits.String(), Value: r.Value})
	}
}

// listAccess returns the commands that add what the cluster lacks.
func (p *planning) listAccess() ([]controller.Command, error) {
	records, err := meta.DecodeRecords(p.point.Body.Access)
	switch {
	case err != nil && p.call.Restore.All:
		return nil, fmt.Errorf("read the users, ACLs and settings of groups in point %s: %w", p.Point.Point, err)
	case err != nil: // the records of topics must not depend on it
		p.warn("the settings of groups cannot be read from the point, so set them before workers start: %v", err)
		return nil, nil
	case p.call.Restore.All:
		p.warnOfSettings()
		return append(p.listUsers(records), p.listGroupSettings(records)...), nil
	case p.Point.Cluster == p.image.ClusterID().String():
		p.warnOfGroupSettings(records)
		return nil, nil
	}
	return p.listGroupSettings(records), nil
}

// listUsers has their ACLs and quotas, too. The rules come first: a user never exists without his.
func (p *planning) listUsers(records []meta.Record) (commands []controller.Command) {
	l := lacked{users: map[string]bool{}}
	for _, r := range records {
		l.add(p.image, r)
	}
	p.Users, p.ACLs, p.Quotas = len(l.users), len(l.rules), len(l.quotas)
	for some := range slices.Chunk(l.rules, accessAtOnce) {
		commands = append(commands, controller.AlterACLs{Add: some})
	}
	for rest := l.credentials; len(rest) > 0; {
		n := min(len(rest), accessAtOnce)
		if n < len(rest) && rest[n].User == rest[n-1].User { // after an interruption he would count as here
			n++
		}
		commands, rest = append(commands, controller.AlterCredentials{Set: rest[:n]}), rest[n:]
	}
	for some := range slices.Chunk(l.quotas, accessAtOnce) {
		commands = append(commands, controller.AlterQuotas{Entities: some})
	}
	return commands
}

// warnOfSettings names those of the whole cluster that are not restored. They may name brokers, or lock the operator out.
func (p *planning) warnOfSettings() {
	then, here := p.point.Body.Settings, p.image.Config(meta.ClusterResource())
	for _, key := range slices.Sorted(maps.Keys(then)) {
		if then[key] != here[key] && key != config.VotersKey && key != config.DeletionPausedKey {
			p.warn("the cluster had %s=%s, which a restore does not set: `%s`", key, then[key],
				shell.Holdfast("cluster config set", key+"="+then[key]))
		}
	}
}

// giveAccess goes on after a single item that is refused, and names it.
func (p *planning) giveAccess(ctx context.Context, commands []controller.Command) error {
	for _, command := range commands {
		reply, err := p.submit(ctx, command)
		if err != nil {
			return fmt.Errorf("restore users, ACLs and quotas: %w", err)
		}
		refused := func(what string, code kafka.ErrorCode, why string) {
			if code != kafka.ErrNone {
				p.warn("%s was not restored: %s", what, why)
			}
		}
		for _, r := range reply.ACLs {
			refused("an ACL", r.Code, r.Message)
		}
		for _, r := range reply.Users {
			refused(fmt.Sprintf("user %q", r.User), r.Code, r.Message)
		}
		for _, r := range reply.Quotas {
			refused("a quota", r.Code, r.Message)
		}
		for _, r := range reply.Configs {
			refused("a setting of "+r.Resource.String(), r.Code, r.Message)
		}
	}
	return nil
}
