package controller

import "holdfast/internal/protocol/kafka"

// Confirm is the command that changes nothing, and asks what is committed. Its reply is a Confirmation.
// It has no type of its own, so that a controller of any version answers it.
func Confirm() Command { return CreateTopics{ValidateOnly: true} }

// IsConfirm reports whether a command is Confirm.
func IsConfirm(command Command) bool {
	c, ok := command.(CreateTopics)
	return ok && c.ValidateOnly && len(c.Topics) == 0
}

// Confirmation says what was committed before Confirm was given.
type Confirmation struct {
	// Committed is at or above every such entry.
	Committed kafka.Offset
	// Settings is at or above every such entry that changed a setting. Who deletes by settings needs no later one.
	Settings kafka.Offset
	// ByMajority: a majority of the voters has acknowledged the controller since. Controllers below feature
	// level 9 answer alone, also when another one has taken their place.
	ByMajority bool
}

// Confirmation reads the reply to Confirm.
func (r Reply) Confirmation() Confirmation {
	if r.Confirmed == nil {
		return Confirmation{Committed: r.Offset, Settings: r.Offset}
	}
	return *r.Confirmed
}
