package wire

// PrivateAPIs returns the inter-broker APIs in ascending key order. These APIs are never advertised to clients.
func PrivateAPIs() []API { return append([]API(nil), private[:]...) }
