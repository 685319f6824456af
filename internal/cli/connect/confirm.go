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
	if a.Prompt(question+" Type yes to continue:") == "yes" {
		return nil
	}
	return fmt.Errorf("not confirmed: nothing was changed")
}

// answerMax is the longest line of a terminal.
const answerMax = 4096

// Prompt asks the person at the terminal, and returns the answer in lower case. It reads one line, and leaves the next.
func (a *App) Prompt(question string) string {
	if a.Silence != nil { // it is a person who is waited for
		a.Silence.Stop()
		defer a.Silence.Reset(ops.Patience)
	}
	fmt.Fprintf(a.Streams.Err, "%s ", question)
	var answer []byte
	one := make([]byte, 1)
	for len(answer) < answerMax {
		n, err := a.Streams.In.Read(one)
		if n == 1 && one[0] != '\n' {
			answer = append(answer, one[0])
			continue
		}
		if n == 1 || err != nil {
			break
		}
	}
	return strings.ToLower(strings.TrimSpace(string(answer)))
}
