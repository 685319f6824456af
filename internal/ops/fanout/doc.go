// Package fanout runs functions concurrently and re-raises their panics in the goroutine that waits for them. The
// console runs the CLI's query code inside a broker, where a panic in a separate goroutine would crash the process.
package fanout
