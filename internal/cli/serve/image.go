package serve

import (
	"os"
	"path"

	"holdfast/internal/config"
)

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// inImage reports whether the file system is that of the container image.
func inImage(exists func(name string) bool) bool { return exists(path.Dir(config.ImageSecret)) }

// secretFor is where the broker looks for a secret that no setting names. A broker that is alone in the image draws one
// of its own: without it, nobody could create the first user.
func secretFor(b *config.Broker, usual string, exists func(name string) bool) string {
	if inImage(exists) && len(b.Bootstrap) == 0 && !exists(usual) {
		return config.ImageSecret
	}
	return usual
}
