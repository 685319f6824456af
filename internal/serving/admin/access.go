package admin

import (
	"net/http"
	"time"

	"holdfast/internal/protocol/kafka"
)

// AccessStatus is what GET /v1/access answers: whether access rules count, and, while they are
// only watched, what they would refuse to the clients of this broker.
type AccessStatus struct {
	Broker   kafka.BrokerID  `json:"broker"`
	Mode     string          `json:"mode"`           // of security.mode
	Since    time.Time       `json:"since,omitzero"` // when the broker began to watch
	Lost     int64           `json:"lost,omitempty"` // refusals that are not listed: there were too many
	Logins   []string        `json:"logins"`         // NAME://HOST:PORT of listeners where clients log in
	Refusals []AccessRefusal `json:"refusals"`
}

// AccessRefusal is a request that would be refused. Operation and resource have Kafka's names.
type AccessRefusal struct {
	Principal kafka.Principal `json:"principal"`
	Host      string          `json:"host"`
	Listener  string          `json:"listener"`
	Software  string          `json:"software,omitempty"` // as the client calls itself
	Operation string          `json:"operation"`
	Resource  string          `json:"resource"`
	Name      string          `json:"name"`
	Count     int64           `json:"count"`
	First     time.Time       `json:"first"`
	Last      time.Time       `json:"last"`
}

// accessStatus answers GET /v1/access.
func accessStatus(look func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		v := look()
		if v.Access == nil {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		answer(w, v.Access())
	}
}
