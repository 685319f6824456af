// Package txns asks coordinators and leaders for transactions, and merges what they say.
//
// A transaction has two sides. Its coordinator knows its id, its state and its partitions, and says so in
// Kafka's protocol. The leaders of its partitions know where it begins and whether it is in doubt, and say so
// in their reports. Survey puts the two together. For one in doubt, FindMarkers also reads the partitions that have ended it.
package txns
