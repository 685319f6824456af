// Command reference writes the pages of docs/reference that list what the code has.
// `make gen` runs it in the root of the repository.
//
// The pages also pin the product's surface: a setting, flag, metric or API version that
// comes or goes fails the test here until the page shows it, and so is seen in a review.
// Another test holds the rules in deploy/prometheus against the metrics.
//
// # File map
//
//	main.go      the list of pages
//	page.go      Markdown
//	settings.go  from the tables of config
//	commands.go  from the tree of commands
//	metrics.go   from a scrape of a broker that has one of everything
//	api.go       from the table of requests
package main
