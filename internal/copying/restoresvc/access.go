package restoresvc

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

// accessAtOnce is how many ACLs, credentials, quotas or group settings go into one controller command. It is below
// the limit of each of those commands.
const accessAtOnce = 200

// missingAccess collects the ACLs, credentials and quotas of a restore point that this cluster does not have.
type missingAccess struct {
	rules       []access.Rule
	credentials []controller.NewCredential
	quotas      []controller.QuotaChange
	users       map[string]bool
}

// add collects `record` unless the metadata `here` already has an equivalent. The quota records of one entity must
// be added consecutively.
func (l *missingAccess) add(here *meta.Image, record meta.Record) {
	switch r := record.(type) {
	case *meta.ACL:
		if !here.Rules().Has(r.Rule) {
			l.rules = append(l.rules, r.Rule)
		}
	case *meta.Credential: // An existing user keeps the current password, and does not get an old one in addition.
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

// listAccess returns the controller commands that add the users, ACLs, quotas and group settings that the cluster
// lacks. Users, ACLs and quotas are restored only when all topics are.
func (p *restorePlanner) listAccess() ([]controller.Command, error) {
	records, err := meta.DecodeRecords(p.point.Body.Access)
	switch {
	case err != nil && p.call.Restore.All:
		return nil, fmt.Errorf("read the users, ACLs and settings of groups in point %s: %w", p.Point.Point, err)
	case err != nil: // A restore of selected topics must not fail because these records are unreadable.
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

// listUsers returns the commands that add the missing ACLs, users and quotas. ACLs come first, so that a user never
// exists without its ACLs.
func (p *restorePlanner) listUsers(records []meta.Record) (commands []controller.Command) {
	l := missingAccess{users: map[string]bool{}}
	for _, r := range records {
		l.add(p.image, r)
	}
	p.Users, p.ACLs, p.Quotas = len(l.users), len(l.rules), len(l.quotas)
	for some := range slices.Chunk(l.rules, accessAtOnce) {
		commands = append(commands, controller.AlterACLs{Add: some})
	}
	for rest := l.credentials; len(rest) > 0; {
		n := min(len(rest), accessAtOnce)
		// Keep a user's credentials in one command. After an interruption, a half-restored user would count as
		// existing.
		if n < len(rest) && rest[n].User == rest[n-1].User {
			n++
		}
		commands, rest = append(commands, controller.AlterCredentials{Set: rest[:n]}), rest[n:]
	}
	for some := range slices.Chunk(l.quotas, accessAtOnce) {
		commands = append(commands, controller.AlterQuotas{Entities: some})
	}
	return commands
}

// warnOfSettings warns of cluster-wide settings that differ from the restore point. They are not restored, because
// they may name brokers or lock the operator out.
func (p *restorePlanner) warnOfSettings() {
	then, here := p.point.Body.Settings, p.image.Config(meta.ClusterResource())
	for _, key := range slices.Sorted(maps.Keys(then)) {
		if row, known := config.BrokerKey(key); then[key] != here[key] && (!known || row.Travel.Way == config.Compared) {
			p.warn("the cluster had %s=%s, which a restore does not set: `%s`", key, then[key],
				shell.Holdfast("cluster config set", key+"="+then[key]))
		}
	}
}

// restoreAccess submits the commands that restore users, ACLs, quotas and group settings. If the controller refuses
// a single item, restoreAccess adds a warning and continues.
func (p *restorePlanner) restoreAccess(ctx context.Context, commands []controller.Command) error {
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
