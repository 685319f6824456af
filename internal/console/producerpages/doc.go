// Package producerpages provides the web console's pages for producers. They show the same information as `holdfast
// producer list` and `holdfast producer describe`, including evidence that a producer dropped records. The pages
// change nothing, but show the command that accepts such evidence. Package pages adds them to the console.
package producerpages
