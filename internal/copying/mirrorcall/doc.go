// Package mirrorcall defines the requests, replies and status reports about mirror links. Commands exchange them
// with brokers, and brokers with each other. They are sent as JSON, so a JSON key must never be renamed. The
// package is pure.
package mirrorcall
