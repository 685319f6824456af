package command

import (
	"io"

	"holdfast/internal/platform/shell"
)

// Visibly writes what a terminal would act on as escapes. Commands write through one, so that a
// name which somebody forgot to clean does no harm. Each write has to have whole characters.
type Visibly struct{ To io.Writer }

func (v Visibly) Write(p []byte) (int, error) {
	if _, err := io.WriteString(v.To, shell.Lines(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Verbatim is a stream that takes every byte as it is: for records, logs and the cursor.
func Verbatim(w io.Writer) io.Writer {
	if v, ok := w.(Visibly); ok {
		return v.To
	}
	return w
}
