// Package position parses positions in a partition as users write them (start, end, an offset or a time) and
// resolves them to offsets. The commands `consume`, `group seek` and `topic trim` use it, as does the console.
package position
