package wire

// PrivateAPIs returns the table of the APIs that brokers speak among themselves,
// by ascending key. They are never advertised.
func PrivateAPIs() []API { return append([]API(nil), private[:]...) }
