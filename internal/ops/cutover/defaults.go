package cutover

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/shell"
	"holdfast/internal/security/access"
)

// checkDefaults warns about broker defaults with which this cluster behaves differently from the source. Mirrors
// copy their own configs, but groups and the topics that are created later use the defaults.
func (r *Report) checkDefaults(there, here map[string]string) {
	if there == nil {
		r.add(finding.Finding{Severity: finding.Warning, Subject: "defaults", Text: "those of the source's brokers are not known",
			Fix: accessFix})
		return
	}
	for _, x := range mirrorsource.CompareDefaults(there, here) {
		fix := fmt.Sprintf("Set %s=%s here", x.Key, x.From)
		key, _ := config.BrokerKey(x.Key)
		if _, err := key.Parse(x.From); err != nil || key.Ignored != "" {
			fix = "Holdfast does not support the source's value, so check that no client depends on it"
		} else if key.Travel.Way == config.Copied {
			fix = "A promotion takes the source's pause over, or prints the command for that"
		}
		r.add(finding.Finding{Severity: finding.Warning, Subject: "defaults", Fix: fix,
			Text: fmt.Sprintf("%s is %s at the source and %s here, which counts for %s", x.Key, x.From, x.To, x.Affects)})
	}
	r.conclude("defaults", "none that both clusters report changes what clients see")
}

const (
	supersUntold = "the source's super.users need no ACL there and have no rights here; the source hides their names"
	supersKnown  = "these are super.users at the source, and are no administrators here"
)

// checkSuperUsers warns about the source's super users. They have no ACLs that an access file could carry over.
func (r *Report) checkSuperUsers(told mirrorsource.Access, here grants, settings map[string]string) {
	if told.Open {
		return
	}
	f := finding.Finding{Severity: finding.Warning, Subject: "users", Text: supersKnown,
		Fix: "Give each one that clients use its ACLs here, such as `holdfast acl grant admin NAME`"}
	if told.Broker[supersKey] == mirrorsource.Hidden {
		f.Text = supersUntold
		r.add(f)
		return
	}
	ours := readPolicyOf(here, settings)
	for _, who := range readPolicyOf(grants{}, told.Broker).supers {
		alter := access.Request{Principal: who, Host: access.Wildcard, Operation: access.Alter, Resource: access.Cluster,
			Name: access.ClusterName}
		if !slices.Contains(ours.supers, who) && ours.rules.Decide(alter) != access.Allowed {
			f.Names = append(f.Names, string(who))
		}
	}
	r.addIfAny(f)
}

// superUsersLeftOut returns a note that an access file lacks the source's super users, or nothing if the source
// reports none.
func superUsersLeftOut(told mirrorsource.Access) []string {
	names := strings.TrimSpace(told.Broker[supersKey])
	if names == "" || told.Open {
		return nil
	}
	return []string{fmt.Sprintf("the rights of the source's super.users %s; `holdfast acl grant admin NAME` gives them here", names)}
}

// registryTopic is the topic in which Confluent's schema registry and Karapace store their schemas by default.
const registryTopic = "_schemas"

// checkRegistry warns if the source seems to have a schema registry that the link does not follow.
func (r *Report) checkRegistry(plan CopyPlan) {
	watch := plan.status.Controller
	if _, has := plan.cluster.Topics[registryTopic]; !has || watch != nil && watch.Schemas != nil && watch.Schemas.URL != "" {
		return
	}
	r.add(finding.Finding{Severity: finding.Warning, Subject: "schemas",
		Text: "the source has the topic " + registryTopic + " of a schema registry, and a mirror of that topic registers no schema here",
		Fix: fmt.Sprintf("Run `%s`, unless %s%s.schema.registry.url names the registry", shell.Holdfast("schema import", "URL"),
			config.LinkPrefix, r.Link)})
}
