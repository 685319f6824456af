package kafka

// The names of the SASL mechanisms with which clients can authenticate.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI" // Kerberos
)

// GSSAPIFirstByte begins the first token of a GSSAPI login. No Kafka request begins with it.
const GSSAPIFirstByte = 0x60

// Mechanisms returns the supported SASL mechanisms, the preferred mechanism first.
func Mechanisms() []string { return []string{ScramSHA512, ScramSHA256, OAuthBearer, Plain, GSSAPI} }
