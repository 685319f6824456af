// Package producers implements `holdfast producer list`, `describe` and `accept`, which show the producer errors
// that the brokers have seen. Package cli adds them to the root command.
//
// # Invariants
//
//  1. A listing whose evidence may be incomplete says why, and exits with status 11.
//  2. No command claims that nothing was dropped, only that the brokers have seen no evidence of it.
package producers
