// Command reference generates the pages of docs/reference that list settings, commands, metrics, alerts, findings and API
// versions. `make gen` runs it in the root of the repository.
//
// The pages also pin the product's public interface. If a setting, flag, metric or API version is added or removed,
// this package's test fails until the page is regenerated, so the change is visible in review. Another test checks
// the rules in deploy/prometheus against the existing metrics.
package main
