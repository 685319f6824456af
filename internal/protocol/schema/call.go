package schema

import "holdfast/internal/protocol/kafka"

// BodyBytesMax bounds a request. A schema of BytesMax fits, however it is escaped.
const BodyBytesMax = 7 << 20

// Uncached, as the query for an id, keeps a broker from answering with what it remembers: that may have been lost since.
const Uncached = "uncached=true"

// Call is a request of the registry's HTTP API. DescribeCluster carries it from a command to a broker, and on to the leader.
type Call struct {
	Method string `json:"method"`
	Target string `json:"target"` // the path and the query, escaped
	Body   []byte `json:"body,omitzero"`
	// TakesGUID: the client does not fail on fields that it does not know.
	TakesGUID bool `json:"guid,omitzero"`
	// By is set by the broker that has taken the request.
	By Caller `json:"by,omitzero"`
}

// Caller is whose rights count.
type Caller struct {
	Principal kafka.Principal `json:"principal,omitzero"`
	From      string          `json:"from,omitzero"` // HOST:PORT
	Listener  string          `json:"listener,omitzero"`
	// IsBroker: a backup, a restore or a link asks, with every right.
	IsBroker bool `json:"broker,omitzero"`
}

// Answer is the response to a Call. From status 400 on, the body is an Error.
type Answer struct {
	Status int    `json:"status"`
	Body   []byte `json:"body"`
	// Subject is set where a schema was found by its id: whoever may describe it may have the same answer.
	Subject string `json:"subject,omitzero"`
	// Code is that of the Error.
	Code Code `json:"code,omitzero"`
}
