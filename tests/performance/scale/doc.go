// Package scale demands that what a broker costs follows its work, and not its size.
package scale
