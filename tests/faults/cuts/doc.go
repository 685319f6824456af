// Package cuts puts a proxy of its own between three real brokers and interrupts what
// they say to each other, again and again and for a moment or some seconds: connections
// are reset and new ones refused, or nothing arrives, both ways or one way. Writers go on
// meanwhile. Three seconds after each cut every broker has to know the leader of the
// metadata quorum, and nobody may be fenced until the next one.
//
// The proxy knows which broker has connected by the client id of its first request.
// Clients pass it too; they are never held up, but refused with the others.
package cuts
