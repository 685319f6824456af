package sites

import (
	"encoding/json"
	"fmt"
	"strings"

	"holdfast/internal/copying/archivecall"
)

// Backups runs `archive status` and returns the status that it prints, even if the command exits with an error.
func (h Holdfast) Backups() (s archivecall.Status, _ error) {
	out, failure := h.Try("archive", "status", "--output", "json")
	if err := DecodeFirst(out, &s); err != nil {
		return s, fmt.Errorf("archive status: %v, %w\n%s", failure, err, out)
	}
	return s, nil
}

// AwaitBackups polls the archive status until `condition` returns nil, and returns that status.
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

// DecodeFirst decodes the JSON value at the start of a command's output, and ignores any text after that value.
func DecodeFirst(out string, into any) error {
	return json.NewDecoder(strings.NewReader(out)).Decode(into)
}
