package source

// Access is who may do what at a source. A part that the link's user may not see has its error instead.
type Access struct {
	ACLs   []ACL    `json:"acls,omitzero"`
	Users  []string `json:"users,omitzero"` // with SCRAM; their passwords cannot be read
	Quotas []Quota  `json:"quotas,omitzero"`
	// Unreadable are the topics that the link's user may see and not read, as far as the source tells.
	Unreadable []string `json:"unreadable,omitzero"`
	// Open: it has no authorizer, so everybody may do everything.
	Open bool `json:"open,omitzero"`
	// Broker has the BrokerKeys that one of its brokers tells; nil: none does.
	Broker map[string]string `json:"broker,omitzero"`

	ACLsError   *Error `json:"acls_error,omitzero"`
	UsersError  *Error `json:"users_error,omitzero"`
	QuotasError *Error `json:"quotas_error,omitzero"`
}

// BrokerKeys are the settings of a broker that say who gets in, and how much it keeps by default.
var BrokerKeys = []string{"security.mode", "authorizer.class.name", "allow.everyone.if.no.acl.found", "super.users",
	"log.retention.ms", "log.retention.minutes", "log.retention.hours", "log.retention.bytes", "log.cleaner.delete.retention.ms",
	"offsets.retention.minutes", "transactional.id.expiration.ms", "producer.id.expiration.ms", "transaction.max.timeout.ms"}

// Hidden stands for the value of a setting that is set, and not told. Kafka hides those of its authorizer.
const Hidden = "(hidden)"

// ACL has the numbers of Kafka's protocol.
type ACL struct {
	Resource   int8   `json:"resource"`
	Name       string `json:"name"`
	Pattern    int8   `json:"pattern"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  int8   `json:"operation"`
	Permission int8   `json:"permission"`
}

// Quota is the limits of a user, a client id or an address, or of a pair. A nil name stands for the default.
type Quota struct {
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}
