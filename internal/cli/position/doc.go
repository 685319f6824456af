// Package position reads places in a partition as people write them (start, end, a number, a time)
// and finds their offsets, for consume, group seek and topic trim.
//
// # File map
//
//	consume_offset.go  what -o may say, and the offsets that it stands for
//	time.go            times, and numbers in the wrong unit
package position
