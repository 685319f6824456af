package config_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A setting that is only copied into a field has no effect. The test compares the names of fields, not their types.
func TestSettings_TheirFieldsAreRead(t *testing.T) {
	var all, own strings.Builder
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		all.Write(text)
		if filepath.Base(filepath.Dir(path)) == "config" {
			own.Write(text)
		}
		return err
	})
	fields := regexp.MustCompile(`(\w+): +[\w.(]*\bv\[(.+?)\]`).FindAllStringSubmatch(own.String(), -1)
	if err != nil || len(fields) == 0 {
		t.Fatalf("found %d fields: %v", len(fields), err)
	}
	for _, field := range fields {
		if !strings.Contains(all.String(), "."+field[1]) {
			t.Errorf("nothing reads %s: implement %s, or mark it as ignored", field[1], field[2])
		}
	}
}
