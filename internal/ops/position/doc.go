// Package position reads places in a partition as people write them (start, end, a number, a time)
// and finds their offsets, for consume, group seek and topic trim.
package position
