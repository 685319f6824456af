package wire

// ElectionAccept is a kind of election that elects nobody: an operator accepts the entries of the
// loss ledger that AcceptLosses numbers. The answer's Message says why not. It travels in a request
// of Kafka's, so that any client library can carry it, and an older broker refuses it in words.
const ElectionAccept int8 = 102

// The numbers of its tagged fields, for programs that use another library than this package.
const (
	AcceptLossesTag = 110 // of the request
	AcceptReasonTag = 111 // of the request
	MessageTag      = 110 // of the response
)
