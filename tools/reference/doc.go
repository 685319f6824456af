// Command reference writes the pages of docs/reference that list what the code has.
// `make gen` runs it in the root of the repository.
//
// The pages also pin the product's surface: a setting, flag, metric or API version that
// comes or goes fails the test here until the page shows it, and so is seen in a review.
// Another test holds the rules in deploy/prometheus against the metrics.
package main
