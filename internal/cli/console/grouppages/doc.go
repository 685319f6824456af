// Package grouppages is the console's pages of consumer groups: how far each is behind, and why. Package lag
// finds that out.
//
// # File map
//
//	pages.go  the routes, and what the templates call
//	list.go   all groups: filtered, sorted and paged
//	picture.go  the sums of all groups, within limits
//	group.go  one group: causes, partitions, members
package grouppages
