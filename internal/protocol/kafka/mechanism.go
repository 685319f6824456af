package kafka

// The mechanisms by which clients log in, by their names in SASL.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
)

// Mechanisms lists them, the preferred one first.
func Mechanisms() []string { return []string{ScramSHA512, ScramSHA256, OAuthBearer, Plain} }
