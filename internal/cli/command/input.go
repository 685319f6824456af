package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"holdfast/internal/config"
)

// ReadProperties reads and parses a broker's properties file. The Origin of each setting is "FILE:LINE".
func ReadProperties(s Streams, name string) ([]config.Setting, error) {
	data, err := s.readStart(name, config.PropertiesMax+1)
	if err != nil {
		return nil, fmt.Errorf("read the configuration: %w", err)
	}
	settings, err := config.ParseProperties(data)
	var syntax *config.SyntaxError
	if errors.As(err, &syntax) {
		return nil, fmt.Errorf("%s:%d: %s", name, syntax.Line, syntax.Cause)
	}
	for i := range settings {
		settings[i].Origin = filepath.Base(name) + ":" + strings.TrimPrefix(settings[i].Origin, "line ")
	}
	if err == nil {
		err = config.CheckKind(settings)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return settings, nil
}

// ReadInput reads a whole file, and fails if it has more than `most` bytes. The name "-" means stdin.
func (s Streams) ReadInput(name string, most int64) ([]byte, error) {
	data, err := s.readStart(name, most+1)
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%s has more than %d bytes, which is the limit: check that it is the right file, or split it", name, most)
	}
	return data, err
}

func (s Streams) readStart(name string, most int64) ([]byte, error) {
	if name == "-" {
		return io.ReadAll(io.LimitReader(s.In, most))
	}
	return readAtMost(name, most)
}

// ReadProvided reads a file that a config provider placeholder in a properties file refers to.
func ReadProvided(name string) ([]byte, error) { return readAtMost(name, config.PropertiesMax+1) }

func readAtMost(name string, most int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, most))
}

// CsvCommas lists the recognised CSV column separators, the most common first.
const CsvCommas = ",;\t|"

const ChunkBytes = 256 << 10
