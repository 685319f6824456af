// Package display formats names, numbers and lists for the messages of the CLI and the console. Strings received
// from a cluster are escaped, so that they cannot act as terminal control sequences.
package display
