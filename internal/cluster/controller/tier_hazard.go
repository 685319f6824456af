package controller

import "strings"

// NoteHazard is the command that records a lifecycle rule which deletes or freezes the archive's objects. An empty
// Hazard says that the store has no such rule. While a hazard is recorded, no topic becomes tiered and nothing is evicted.
type NoteHazard struct {
	Claim
	Hazard string `json:"Hazard"`
}

// HazardText returns a hazard in the form that the metadata stores.
func HazardText(hazard string) string {
	return strings.ToValidUTF8(hazard[:min(len(hazard), RegistrationTextMax)], "")
}

func (c NoteHazard) decide(d *decision) (Reply, error) {
	a, err := d.ownedArchive(c.Claim, 0)
	if err != nil {
		return Reply{}, err
	}
	if text := HazardText(c.Hazard); text != a.Hazard {
		a.Hazard = text
		d.emit(a)
	}
	return Reply{}, nil
}
