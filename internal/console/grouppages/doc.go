// Package grouppages provides the web console's pages for consumer groups and share groups. The pages show each
// group's lag and its causes, as computed by package lag, and change nothing in the cluster. Package pages adds
// them to the console.
package grouppages
