// Package account builds the report of `holdfast topic account`, which counts a topic's records at each stage from
// the producers to the consumer groups. The CLI and the console call it.
//
// The package reads no records. It combines the responses of brokers, group coordinators, the backup archive and a
// standby cluster. Every figure states its basis. If a response is missing, the figure is a lower bound or unknown,
// and is never shown as 0.
package account
