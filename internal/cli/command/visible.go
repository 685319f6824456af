package command

import (
	"io"

	"holdfast/internal/platform/shell"
)

// Visibly is a writer that escapes terminal control characters. All commands write through it, so that a name which
// was not sanitised does no harm. Each Write must contain whole UTF-8 characters.
type Visibly struct{ To io.Writer }

func (v Visibly) Write(p []byte) (int, error) {
	if _, err := io.WriteString(v.To, shell.Lines(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Verbatim returns w without the changes that Editing and Visibly make. It is for records, logs and cursor movement,
// which must be written unchanged.
func Verbatim(w io.Writer) io.Writer {
	if e, ok := w.(*Editing); ok {
		w = e.To
	}
	if v, ok := w.(Visibly); ok {
		return v.To
	}
	return w
}
