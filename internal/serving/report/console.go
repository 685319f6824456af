package report

import "holdfast/internal/protocol/kafka"

// ConsoleLink holds the parts of the URL at which a browser opens one broker's console.
type ConsoleLink struct {
	Broker kafka.BrokerID `json:"broker"`
	Scheme string         `json:"scheme"`
	Listen string         `json:"listen"` // The admin listener's HOST:PORT, with the host that admin.listen names.
	Path   string         `json:"path"`   // The URL path, including Root and the query.
	Root   string         `json:"root"`   // The value of admin.console.path.
}
