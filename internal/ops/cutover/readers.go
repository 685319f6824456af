package cutover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

const (
	everyoneKey = "allow.everyone.if.no.acl.found"
	supersKey   = "super.users"
	// wildcardPrincipal represents any principal that no ACL names explicitly.
	wildcardPrincipal = kafka.Principal("User:" + access.Wildcard)
)

// settingsHere returns the configs of one broker of this cluster.
func (l Link) settingsHere(ctx context.Context) (map[string]string, error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	adm := kadm.NewClient(l.Conn.Client)
	cluster, err := adm.BrokerMetadata(ctx)
	if err != nil || len(cluster.Brokers) == 0 {
		return nil, fmt.Errorf("list the brokers here: %w", display.CmpOr(err, error(kafka.ErrBrokerNotAvailable)))
	}
	all, err := adm.DescribeBrokerConfigs(ctx, cluster.Brokers[0].NodeID)
	settings := map[string]string{}
	for _, broker := range all {
		err = display.CmpOr(err, broker.Err)
		for _, c := range broker.Configs {
			if c.Value != nil {
				settings[c.Key] = *c.Value
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read the settings of a broker here: %w", err)
	}
	return settings, nil
}

// enforces reports whether a broker with these configs enforces its ACLs.
func enforces(settings map[string]string) bool {
	return settings[config.SecurityModeKey] == config.SecurityEnforce || settings["authorizer.class.name"] != ""
}

// EnforcesACLs reports whether the cluster that reported `a` enforces its ACLs.
func EnforcesACLs(a mirrorsource.Access) bool { return !a.Open && enforces(a.Broker) }

// readPolicy holds what decides read access in a cluster that enforces ACLs: the ACLs, super.users and
// allow.everyone.if.no.acl.found.
type readPolicy struct {
	rules    *access.Rules
	supers   []kafka.Principal
	everyone bool
}

func readPolicyOf(g grants, settings map[string]string) readPolicy {
	x := readPolicy{rules: access.None(), everyone: strings.EqualFold(settings[everyoneKey], "true")}
	for _, r := range g.rules {
		x.rules = x.rules.With(r)
	}
	for name := range strings.SplitSeq(settings[supersKey], ";") {
		if name = strings.TrimSpace(name); name != "" && name != mirrorsource.Hidden {
			x.supers = append(x.supers, kafka.Principal(name))
		}
	}
	return x
}

// reader is a principal that connects from a given host.
type reader struct {
	who  kafka.Principal
	host string
}

func (g readPolicy) allows(r reader, topic string) bool {
	host, _, _ := strings.Cut(r.host, "/") // a network is represented by its first address
	answer := g.rules.Decide(access.Request{Principal: r.who, Host: host, Operation: access.Read, Resource: access.Topic, Name: topic})
	return slices.Contains(g.supers, r.who) || answer == access.Allowed || answer == access.NoACL && g.everyone
}

// extraReaders lists the principals that g allows to read one of the topics while `other` does not. It tests only
// those that can differ: g's super users, the principals of ACLs that one cluster lacks, and the wildcard
// principal.
func (g readPolicy) extraReaders(other readPolicy, topics []string) (names []string) {
	readers := map[reader]bool{{wildcardPrincipal, access.Wildcard}: true}
	for _, who := range g.supers {
		readers[reader{who, access.Wildcard}] = true
	}
	for _, sides := range [][2]readPolicy{{g, other}, {other, g}} {
		for r := range sides[0].rules.All() {
			if r.Resource == access.Topic && !sides[1].rules.Has(r) {
				readers[reader{r.Principal, r.Host}] = true
			}
		}
	}
	for r := range maps.Keys(readers) {
		opened := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !g.allows(r, topic) || other.allows(r, topic) })
		name := string(r.who)
		if r.host != access.Wildcard {
			name += " at " + r.host
		}
		if len(opened) > 0 {
			names = append(names, fmt.Sprintf("%s (%s)", name, display.SomeNames(opened)))
		}
	}
	slices.Sort(names)
	return names
}

// checkReaders adds findings that compare who may read the topics at the source and in this cluster.
func (r *Report) checkReaders(told mirrorsource.Access, here grants, settings map[string]string, topics []string) {
	const about = "readers"
	isRefused := told.ACLsError != nil && told.ACLsError.Cause == mirrorsource.Forbidden
	isHoldfast := told.Broker[config.SecurityModeKey] != ""
	isOpen := told.Open || isHoldfast && !enforces(told.Broker)
	isGuarded := !isOpen && (isRefused || enforces(told.Broker) || len(told.ACLs) > 0)
	switch {
	case isOpen && !enforces(settings):
		r.conclude(about, "everybody may read on both sides")
	case isOpen:
		r.add(finding.Finding{Severity: finding.Warning, Subject: about,
			Text: "everybody may read at the source, and here only those whom an ACL lets",
			Fix:  "Give each application a login and its ACLs, with `holdfast acl grant`"})
	case isGuarded && !enforces(settings):
		r.add(finding.Finding{Severity: finding.Problem, Subject: about,
			Text: "the source goes by its ACLs, and here everybody may read the copies",
			Fix:  "Apply the users and ACLs, and run `holdfast cluster config set security.mode=enforce`, before you copy"})
	case !isGuarded || told.ACLsError != nil || told.Broker == nil:
		r.add(finding.Finding{Severity: finding.Warning, Subject: about, Text: "it is not known who may read at the source",
			Fix: accessFix})
	default:
		r.compareReadPolicies(readPolicyOf(grantsOf(told), told.Broker), readPolicyOf(here, settings), topics)
		hidden := slices.DeleteFunc([]string{everyoneKey, supersKey},
			func(key string) bool { return told.Broker[key] != mirrorsource.Hidden })
		r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: about,
			Text: "the source hides these settings, so they count as not set", Names: hidden,
			Fix: "Compare them in the brokers' files"})
		r.conclude(about, "the same logins may read on both sides")
	}
}

func (r *Report) compareReadPolicies(there, here readPolicy, topics []string) {
	more := finding.Finding{Severity: finding.Warning, Subject: "readers", Text: "these may read here, and not at the source",
		Names: here.extraReaders(there, topics),
		Fix:   "Unless that is meant, correct the ACLs, " + supersKey + " or " + everyoneKey + " here"}
	if slices.ContainsFunc(more.Names, func(name string) bool { return strings.HasPrefix(name, string(wildcardPrincipal)+" ") }) {
		more.Severity = finding.Problem
	}
	r.addIfAny(more)
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "readers", Text: "these may read at the source, and not here",
		Names: there.extraReaders(here, topics), Fix: "Give them ACLs here"})
}

// checkLogins adds findings about credentials that no broker reveals: passwords, and principals that have ACLs at
// the source but are not SCRAM users.
func (r *Report) checkLogins(there, here grants) {
	both := slices.DeleteFunc(slices.Clone(there.users), func(name string) bool { return !slices.Contains(here.users, name) })
	if len(both) > 0 {
		r.add(finding.Finding{Severity: finding.Passing, Subject: "users",
			Text: "passwords cannot be copied or compared, so try a login of", Names: both})
	}
	var others, groups []string
	for _, rule := range there.rules {
		if access.IsGroup(rule.Principal) {
			groups = append(groups, string(rule.Principal))
			continue
		}
		name := strings.TrimPrefix(string(rule.Principal), "User:")
		if rule.Principal != wildcardPrincipal && name != "ANONYMOUS" && !slices.Contains(there.users, name) &&
			!slices.Contains(here.users, name) {
			others = append(others, name)
		}
	}
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "users",
		Text:  "these have ACLs at the source, and log in there in a way that does not move",
		Names: slices.Compact(slices.Sorted(slices.Values(others))),
		Fix:   "Make those with a password here, with `holdfast user create`. For certificates or tokens, set up the listener"})
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "users",
		Text:  "these groups have ACLs at the source, and only tokens name their members",
		Names: slices.Compact(slices.Sorted(slices.Values(groups))),
		Fix:   "Set " + config.GroupsClaimKey + " on the brokers here, and check that your identity provider uses the same names"})
}
