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

// InImage reports whether this process runs inside Holdfast's container image.
func InImage() bool { return inImage(exists) }

func inImage(exists func(name string) bool) bool { return exists(path.Dir(config.ImageSecret)) }

// SecretFor returns the default path of the broker secret file. A single broker in the container image that has no
// file at the path `usual` generates its own secret at another path, because the secret is needed to create the
// first user.
func SecretFor(b *config.Broker, usual string) string { return secretFor(b, usual, exists) }

func secretFor(b *config.Broker, usual string, exists func(name string) bool) string {
	if inImage(exists) && len(b.Bootstrap) == 0 && !exists(usual) {
		return config.ImageSecret
	}
	return usual
}
