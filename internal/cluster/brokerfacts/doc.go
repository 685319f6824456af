// Package brokerfacts declares the facts that a broker states about itself. They travel as one struct from the broker,
// through its status report, to the health check (healthcheck.Broker) and the doctor (risk.Member).
//
// To add a fact, add a field to Facts, and set it in Node.facts in package node.
package brokerfacts
