package config

import (
	"regexp"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// SecurityModeKey is the cluster-wide setting that decides whether ACLs are ignored, only observed, or enforced.
const SecurityModeKey = "security.mode"

// These are the values of security.mode.
const (
	SecurityOff     = "off"
	SecurityObserve = "observe"
	SecurityEnforce = "enforce"
)

// SecurityMode returns the value of security.mode in the cluster-wide settings, or SecurityOff if the setting is
// absent.
func SecurityMode(cluster map[string]string) string {
	if mode, set := cluster[SecurityModeKey]; set {
		return mode
	}
	return SecurityOff
}

// standardAuthorizer is the class name of Apache Kafka's authorizer. An operator who configures this class expects
// ACLs to be enforced, so such a broker enforces ACLs whatever security.mode says.
const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// olderAuthorizers are the authorizer classes of ZooKeeper-based Kafka, which make the same decisions as
// standardAuthorizer.
var olderAuthorizers = []string{"kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"}

// Access holds the broker's authorization settings.
type Access struct {
	Mode         string // SecurityOff, SecurityObserve or SecurityEnforce
	SuperUsers   []kafka.Principal
	AllowIfNoACL bool // AllowIfNoACL allows everyone to use a resource that has no ACL (allow.everyone.if.no.acl.found).
}

var commaBetweenUsers = regexp.MustCompile(`,\s*User:`)

func (b *Broker) fillAccess(v map[string]Value) []*ValueError {
	b.Access = Access{Mode: v[SecurityModeKey].Text, AllowIfNoACL: v["allow.everyone.if.no.acl.found"].Bool}
	strict := v["authorizer.class.name"].Text != ""
	if b.strict = strict; strict {
		b.Access.Mode = SecurityEnforce
	}
	for user := range strings.SplitSeq(v["super.users"].Text, ";") {
		if user = strings.TrimSpace(user); user == "" {
			continue
		}
		// Reject commas as separators: "User:a,User:b" would be read as one principal that matches no client.
		if name, ok := strings.CutPrefix(user, "User:"); !ok || name == "" || commaBetweenUsers.MatchString(name) {
			return []*ValueError{{Key: "super.users", Value: clip(user), Cause: "expected User:NAME, separated by semicolons"}}
		}
		b.Access.SuperUsers = append(b.Access.SuperUsers, kafka.Principal(user))
	}
	return nil
}

// WithSecurityMode returns a copy of b that takes only security.mode from the cluster-wide settings. It is used
// when the other cluster-wide settings cannot be applied.
func (b *Broker) WithSecurityMode(cluster map[string]string) *Broker {
	next := *b
	if !b.strict {
		next.Access.Mode = SecurityMode(cluster)
	}
	return &next
}

// IsSecurity reports whether the key is a security setting, which only administrators may change.
func IsSecurity(key string) bool { return key == SecurityModeKey }
