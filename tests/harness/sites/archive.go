package sites

import (
	"encoding/json"
	"fmt"
	"strings"

	"holdfast/internal/copying/archivecall"
)

// Backups is what `archive status` prints, whether that ends well or not.
func (h Holdfast) Backups() (s archivecall.Status, _ error) {
	out, failure := h.Try("archive", "status", "--output", "json")
	if err := DecodeFirst(out, &s); err != nil {
		return s, fmt.Errorf("archive status: %v, %w\n%s", failure, err, out)
	}
	return s, nil
}

// AwaitBackups returns the first status that the condition has no error for.
func (h Holdfast) AwaitBackups(what string, condition func(archivecall.Status) error) (s archivecall.Status) {
	h.tb.Helper()
	Await(h.tb, what, func() (err error) {
		if s, err = h.Backups(); err != nil {
			return err
		}
		return condition(s)
	})
	return s
}

// DecodeFirst reads the JSON that a command's output begins with. What it says to people may follow.
func DecodeFirst(out string, into any) error {
	return json.NewDecoder(strings.NewReader(out)).Decode(into)
}
