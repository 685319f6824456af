// Package movepages provides the web console's pages for the cluster's background work: partition reassignments,
// mirrors, backups, and deleted topics that can still be restored. The pages change nothing, but show the commands
// that do. Package pages adds them to the console.
package movepages
