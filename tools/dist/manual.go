package main

import (
	"encoding/json"
	"fmt"
	"runtime"
	"time"
)

// readManual takes over what tools/manual says of the product.
func (r *release) readManual() error {
	said, err := output(r.goCommand(platform{runtime.GOOS, runtime.GOARCH}, "run", "./tools/manual", r.time.Format(time.RFC3339)))
	if err != nil {
		return err
	}
	var product struct {
		Version, Licences string
		Files             []struct {
			Path    string
			Content []byte
		}
	}
	if err := json.Unmarshal([]byte(said), &product); err != nil {
		return fmt.Errorf("read what tools/manual says: %w", err)
	}
	r.version, r.consoleLicences = product.Version, product.Licences
	for _, f := range product.Files {
		r.manual = append(r.manual, file{path: f.Path, mode: 0o644, content: f.Content})
	}
	return nil
}
