package connect

import (
	"fmt"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
)

// Confirm asks the user to confirm a destructive change, unless `yes` is set. Without a terminal it fails and tells
// the user to pass --yes.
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

// promptLineMax is the most bytes read for the answer to a prompt. It is the longest line that a terminal delivers.
const promptLineMax = 4096

// Prompt prints a question and returns the user's answer in lower case. It reads exactly one line, and leaves
// further input unread.
func (a *App) Prompt(question string) string {
	// Suspend the "no answer yet" warning while the command waits for the user rather than for the cluster.
	if a.NoAnswerTimer != nil {
		a.NoAnswerTimer.Stop()
		defer a.NoAnswerTimer.Reset(ops.WaitNoticeDelay)
	}
	fmt.Fprintf(a.Streams.Err, "%s ", question)
	var answer []byte
	one := make([]byte, 1)
	for len(answer) < promptLineMax {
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
