// Package failure is an error with what to do about it, for a command to print or a page to show.
package failure
