package wire

// The tagged fields of DescribeCluster with which a client calls a route of a node's admin HTTP listener through
// the Kafka port. Apache Kafka and older Holdfast versions ignore these fields, so their response has no report.
const (
	RouteTag        = 100 // In the request: the route as a compact string, such as /v1/status.
	MemberTag       = 101 // In the request: the int32 id of the node that should respond.
	CallTag         = 102 // In the request: a mirrorcall.Call in JSON.
	BackupTag       = 103 // In the request: an archivecall.Call in JSON.
	DropEvidenceTag = 104 // In the request: a drop.Call in JSON.
	SchemasTag      = 105 // In the request: a schema.Call in JSON.
	ErasureTag      = 106 // In the request: an erasure.Call in JSON.
	ReportTag       = 100 // In the response: the route's response body, as compact bytes.
)
