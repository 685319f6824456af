package locks

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"holdfast/internal/ops/failure"
)

func TryLock(*os.File, bool) error { return errors.ErrUnsupported }

func inodeOf(fs.FileInfo) (string, bool) { return "", false }

// UnixOnly returns an error saying that the feature `what` needs Linux or macOS. It guards running a broker, and
// features whose file guarantees were never tested on Windows.
func UnixOnly(what string) error {
	return failure.WithFix(fmt.Errorf("%s needs Linux or macOS", what),
		"On Windows, Holdfast has the commands that use a broker on another machine: name it with -b HOST:PORT.")
}
