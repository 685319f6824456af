package config

import (
	"regexp"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// SecurityModeKey is the setting of the whole cluster that makes access rules count.
const SecurityModeKey = "security.mode"

// The values of SecurityModeKey.
const (
	SecurityOff     = "off"
	SecurityObserve = "observe"
	SecurityEnforce = "enforce"
)

// SecurityMode is the value that the settings of a cluster have.
func SecurityMode(cluster map[string]string) string {
	if mode, set := cluster[SecurityModeKey]; set {
		return mode
	}
	return SecurityOff
}

// standardAuthorizer is the access control of Apache Kafka. Whoever names it expects that
// rules count, so security.mode cannot lower what such a broker does.
const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// olderAuthorizers decide in the same way, for a Kafka with ZooKeeper.
var olderAuthorizers = []string{"kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"}

// Access says whether access rules count, and for whom.
type Access struct {
	Mode        string // SecurityOff, SecurityObserve or SecurityEnforce
	SuperUsers  []kafka.Principal
	OpenUnruled bool // everybody may use what no rule names
}

var commaBetweenUsers = regexp.MustCompile(`,\s*User:`)

func (b *Broker) fillAccess(v map[string]Value) []*ValueError {
	b.Access = Access{Mode: v[SecurityModeKey].Text, OpenUnruled: v["allow.everyone.if.no.acl.found"].Bool}
	strict := v["authorizer.class.name"].Text != ""
	if b.strict = strict; strict {
		b.Access.Mode = SecurityEnforce
	}
	for user := range strings.SplitSeq(v["super.users"].Text, ";") {
		if user = strings.TrimSpace(user); user == "" {
			continue
		}
		// With a comma, User:a,User:b is one user that nobody is.
		if name, ok := strings.CutPrefix(user, "User:"); !ok || name == "" || commaBetweenUsers.MatchString(name) {
			return []*ValueError{{Key: "super.users", Value: clip(user), Cause: "expected User:NAME, separated by semicolons"}}
		}
		b.Access.SuperUsers = append(b.Access.SuperUsers, kafka.Principal(user))
	}
	return nil
}

// WithSecurityMode returns b with the security mode of the cluster, for when the cluster's other
// settings are of no use.
func (b *Broker) WithSecurityMode(cluster map[string]string) *Broker {
	next := *b
	if !b.strict {
		next.Access.Mode = SecurityMode(cluster)
	}
	return &next
}

// IsSecurity reports whether only administrators may change a setting.
func IsSecurity(key string) bool { return key == SecurityModeKey }
