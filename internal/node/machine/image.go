package machine

import (
	"os"
	"path"

	"holdfast/internal/config"
)

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// InImage reports whether the file system is that of the container image.
func InImage() bool { return inImage(exists) }

func inImage(exists func(name string) bool) bool { return exists(path.Dir(config.ImageSecret)) }

// SecretFor is where the broker looks for a secret that no setting names. A broker that is alone in the image draws one
// of its own: without it, nobody could create the first user.
func SecretFor(b *config.Broker, usual string) string { return secretFor(b, usual, exists) }

func secretFor(b *config.Broker, usual string, exists func(name string) bool) string {
	if inImage(exists) && len(b.Bootstrap) == 0 && !exists(usual) {
		return config.ImageSecret
	}
	return usual
}
