// Package fanout asks side by side, and hands a panic to whoever waits. The console runs the code of commands inside a
// broker, which a panic in a goroutine of its own would end.
package fanout
