package wire

// The tagged fields of DescribeCluster by which a client reads a route of a member's admin listener on
// the port for clients. Apache Kafka, and older versions of this program, skip them: their answer has no
// report.
const (
	RouteTag   = 100 // of the request: a compact string such as /v1/status
	MemberTag  = 101 // of the request: the int32 id of who shall answer
	CallTag    = 102 // of the request: a mirrorcall.Call in JSON
	BackupTag  = 103 // of the request: an archivecall.Call in JSON
	SignsTag   = 104 // of the request: a signs.Call in JSON
	SchemasTag = 105 // of the request: a schema.Call in JSON
	ReportTag  = 100 // of the response: compact bytes, what the route answers
)
