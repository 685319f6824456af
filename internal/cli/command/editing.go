package command

import "io"

// Editing is a writer that passes the text of each Write through Edit.
type Editing struct {
	To   io.Writer
	Edit func(text string) string
}

func (e *Editing) Write(p []byte) (int, error) {
	if _, err := io.WriteString(e.To, e.Edit(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}
