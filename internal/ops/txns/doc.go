// Package txns fetches transactions from their coordinators and from partition leaders, and merges the two views.
// The command line, the web console and package lag call it.
//
// A transaction's coordinator knows its transactional id, state and partitions, and reports them through the Kafka
// protocol. The leaders of its partitions know its first offsets and whether it is in doubt, and report that
// through the admin endpoint. A transaction is in doubt if its outcome may be among lost records, so that only an
// operator can end it. Survey combines both views. For a transaction in doubt, FindMarkers also searches the
// partitions in which it has already ended.
package txns
