package seal

// Policy holds what tests change about a broker's encryption, for dialled and accepted connections. A real broker has the zero value.
type Policy struct {
	// SessionBytes lets tests lower the limit on what one TLS session carries.
	SessionBytes int64
	// PlainProbes lets tests leave link probes unencrypted.
	PlainProbes bool
}
