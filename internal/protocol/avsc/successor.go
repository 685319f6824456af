package avsc

import (
	"fmt"

	"holdfast/internal/protocol/schema"
)

// flaws is a set of violations of Avro's specification that do not prevent reading records, such as a default of the
// wrong type.
type flaws map[flaw]bool

type flaw struct {
	at   location
	text string
}

// flawf returns the error for a flaw, or nil if the parser tolerates the flaw. A lax parser tolerates every flaw,
// and adds it to p.flaws. A strict parser tolerates only those in p.flaws.
func (p *parser) flawf(at location, format string, args ...any) error {
	if p.isLax && p.flaws == nil {
		return nil
	}
	err := fmt.Errorf(format, args...)
	if p.isLax {
		p.flaws[flaw{at, err.Error()}] = true
	}
	if p.flaws[flaw{at, err.Error()}] {
		return nil
	}
	return err
}

// CheckSuccessor validates the schema `next` like Parse, but tolerates the flaws that its predecessor has too. A
// subject that was imported from a less strict registry can thus evolve, and gains no new flaw.
func CheckSuccessor(previous, next schema.Source) error {
	known := flaws{}
	previous.IsLax, next.IsLax = true, false
	if _, _, err := parseSource(previous, known); err != nil {
		return fmt.Errorf("the previous version: %w", err)
	}
	_, _, err := parseSource(next, known)
	return err
}
