//go:build !linux

package machine

import "log/slog"

// warnHiddenPageCache does nothing on this platform, because the broker asks only Linux about its page cache.
func warnHiddenPageCache(*slog.Logger) {}
