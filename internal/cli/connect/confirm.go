package connect

import (
	"fmt"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
)

// Confirm asks before something is destroyed. Without a terminal, only --yes
// will do.
func (a *App) Confirm(yes bool, question string) error {
	if yes {
		return nil
	}
	if !a.Streams.InTTY {
		return failure.Usagef("%s\nuse --yes to confirm it in a script, or --dry-run to see what would be done", question)
	}
	if a.Silence != nil { // it is a person who is waited for
		a.Silence.Stop()
		defer a.Silence.Reset(ops.Patience)
	}
	fmt.Fprintf(a.Streams.Err, "%s Type yes to continue: ", question)
	answer := make([]byte, 0, 8)
	one := make([]byte, 1)
	for len(answer) < cap(answer) {
		n, err := a.Streams.In.Read(one)
		if n == 1 && one[0] != '\n' {
			answer = append(answer, one[0])
			continue
		}
		if n == 1 || err != nil {
			break
		}
	}
	if strings.EqualFold(strings.TrimSpace(string(answer)), "yes") {
		return nil
	}
	return fmt.Errorf("not confirmed: nothing was changed")
}
