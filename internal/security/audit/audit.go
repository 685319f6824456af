package audit

import "holdfast/internal/protocol/kafka"

// Log hears of what an auditor asks about. No method waits, and all of them are safe for
// concurrent use. Texts are copied if they are kept, and may be of any length and content.
type Log interface {
	// Refused says that somebody was not allowed to do what they asked for.
	Refused(Refusal)
	// LoginFailed says that somebody could not prove who they are.
	LoginFailed(FailedLogin)
	// Changed says that somebody changed, or tried to change, something for everybody.
	Changed(Change)
}

// Caller is who asked, and from where. What is not known is empty.
type Caller struct {
	Principal kafka.Principal
	Host      string // the address of the client, with or without its port
	Listener  string // the name of the listener it came in through
	ClientID  string
}

// Refusal is one refused access, in the words of access rules.
type Refusal struct {
	Caller
	Operation string // such as Write
	Resource  string // such as Topic
	Name      string // of the resource
}

// FailedLogin is a login that did not succeed. Its principal is who the client said it is.
type FailedLogin struct {
	Caller
	Mechanism string
	Reason    string // for the administrator: more than the client was told, and never a secret
}

// Kind is what a change is about.
type Kind string

// The kinds of changes.
const (
	Users    Kind = "user"
	Rules    Kind = "acl"
	Quotas   Kind = "quota"
	Topics   Kind = "topic"
	Settings Kind = "setting"
	Cluster  Kind = "cluster" // brokers, feature levels, leaders, replicas

	Transactions Kind = "transaction" // that an operator ends
	Schemas      Kind = "schema"      // subjects, their settings, and ids
	Signs        Kind = "producer"    // what they have dropped, which an operator accepts
)

// Change is one thing that somebody changed, or tried to change.
type Change struct {
	Caller
	Kind   Kind
	Action string // such as create, alter or delete
	Name   string // of what is changed
	// Detail says what is different after the change, such as retention.ms=1000.
	Detail string
	// Result is ErrNone for a change that was made.
	Result kafka.ErrorCode
}

// Nobody is a Log that keeps nothing.
type Nobody struct{}

// Refused implements Log.
func (Nobody) Refused(Refusal) {}

// LoginFailed implements Log.
func (Nobody) LoginFailed(FailedLogin) {}

// Changed implements Log.
func (Nobody) Changed(Change) {}
