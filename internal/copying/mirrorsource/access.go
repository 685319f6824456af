package mirrorsource

// Access holds the ACLs, users and quotas of a source cluster. For a part that the link's user may not read, the
// matching error field is set instead.
type Access struct {
	ACLs   []ACL    `json:"acls,omitzero"`
	Users  []string `json:"users,omitzero"` // names of SCRAM users; their passwords cannot be read
	Quotas []Quota  `json:"quotas,omitzero"`
	// Unreadable names the topics that the link's user may describe but not read, as far as the source reports
	// that.
	Unreadable []string `json:"unreadable,omitzero"`
	// Open is true if the source has no authorizer, so that every client may do everything.
	Open bool `json:"open,omitzero"`
	// Broker holds the configs that pass IsComparedKey as one source broker reports them, or nil if they could not be read.
	Broker map[string]string `json:"broker,omitzero"`

	ACLsError   *Error `json:"acls_error,omitzero"`
	UsersError  *Error `json:"users_error,omitzero"`
	QuotasError *Error `json:"quotas_error,omitzero"`
}

// Hidden replaces the value of a config that is set but sensitive, so that the source does not report it. Kafka
// treats its authorizer's configs this way.
const Hidden = "(hidden)"

// ACL is one ACL of the source. Its numeric fields use the values of Kafka's protocol.
type ACL struct {
	Resource   int8   `json:"resource"`
	Name       string `json:"name"`
	Pattern    int8   `json:"pattern"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  int8   `json:"operation"`
	Permission int8   `json:"permission"`
}

// Quota holds the client quotas of a user, a client id, an IP address, or a pair of user and client id. A nil name
// in Entity means the default entity.
type Quota struct {
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}
