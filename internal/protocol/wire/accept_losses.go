package wire

// ElectionAccept is a Holdfast-specific election type for ElectLeaders that elects no leader. With it, an operator
// accepts the loss ledger entries (recorded data losses) that the request's AcceptLosses field lists by number. The
// response's Message explains a refusal. A Kafka request is used so that any client library can send it, and so
// that an older broker rejects it with an error message.
const ElectionAccept int8 = 102

// The tag numbers of the ElectLeaders fields that ElectionAccept uses, for programs that use another Kafka protocol
// library.
const (
	AcceptLossesTag = 110 // a field of the request
	AcceptReasonTag = 111 // a field of the request
	MessageTag      = 110 // a field of the response
)
