// Package bucket is a store of objects on S3.
package bucket

import (
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
)

// Open does not connect.
func Open(s config.Store, _ env.Env) (objects.Store, error) {
	return nil, objects.Errorf(objects.NoSettings, "%s: this version has no S3", s.URL)
}
