package report

import (
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// AccessStatus is the response of GET /v1/access. It tells whether ACLs are enforced and, in observe mode, which
// requests of this broker's clients the ACLs would deny.
type AccessStatus struct {
	Broker   kafka.BrokerID  `json:"broker"`
	Mode     string          `json:"mode"`           // The value of security.mode.
	Since    time.Time       `json:"since,omitzero"` // When the broker began to record would-be denials.
	Lost     int64           `json:"lost,omitempty"` // The number of denials that did not fit into Refusals.
	Logins   []string        `json:"logins"`         // The SASL listeners, each as NAME://HOST:PORT.
	Refusals []AccessRefusal `json:"refusals"`
	// GroupUses lists accesses that clients had through ACLs for groups. GroupUsesLost counts those that did not fit.
	GroupUses        []GroupUse       `json:"group_uses,omitempty"`
	GroupUsesLost    int64            `json:"group_uses_lost,omitempty"`
	IncompleteGroups IncompleteGroups `json:"incomplete_groups"`
}

// IncompleteGroups lists the users whose token has no complete list of groups, and who are connected to the broker or
// have logged in there in the last hour.
type IncompleteGroups struct {
	Users []access.TokenUser `json:"users,omitempty"`
	IsCut bool               `json:"cut,omitempty"` // IsCut is true if some users did not fit into the list.
}

// GroupUse is an access that a user had only through the ACL of a group. Operation and Resource use Kafka's names.
type GroupUse struct {
	Principal kafka.Principal `json:"principal"`
	Group     kafka.Principal `json:"group"`
	Host      string          `json:"host"`
	Operation string          `json:"operation"`
	Resource  string          `json:"resource"`
	Name      string          `json:"name"`
}

// AccessRefusal describes requests that the ACLs would deny if they were enforced. Operation and Resource use
// Kafka's names.
type AccessRefusal struct {
	Principal kafka.Principal `json:"principal"`
	Host      string          `json:"host"`
	Listener  string          `json:"listener"`
	Software  string          `json:"software,omitempty"` // The software name that the client reports.
	Operation string          `json:"operation"`
	Resource  string          `json:"resource"`
	Name      string          `json:"name"`
	Count     int64           `json:"count"`
	First     time.Time       `json:"first"`
	Last      time.Time       `json:"last"`
	// DeniedFor is the group whose DENY ACL refuses the requests, and Reason says how that ACL applies to the user.
	DeniedFor kafka.Principal `json:"denied_for,omitempty"`
	Reason    string          `json:"reason,omitempty"`
}
