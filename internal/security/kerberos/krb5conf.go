package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
)

// confFilesMax limits the files of one configuration, which may include each other.
const confFilesMax = 200

var (
	confOption   = regexp.MustCompile(`-Djava\.security\.krb5\.conf=["']?([^\s"']+)`)
	includedName = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)
)

// krb5Conf holds the values of krb5.conf. The library's own parser skips included files, and refuses values that MIT
// Kerberos accepts, such as dns_canonicalize_hostname=fallback.
type krb5Conf struct {
	source string              // the paths that were tried, for messages
	values map[string][]string // by section, subsections and name, joined with blanks
	files  int
}

// readConf reads the files that KRB5_CONFIG or KAFKA_OPTS names, or else /etc/krb5.conf. It skips a missing file.
func readConf(disk vfs.FS, getenv func(string) string) (*krb5Conf, error) {
	ofJava := ""
	for _, found := range confOption.FindAllStringSubmatch(getenv("KAFKA_OPTS"), -1) {
		ofJava = found[1]
	}
	c := &krb5Conf{source: cmp.Or(getenv("KRB5_CONFIG"), ofJava, "/etc/krb5.conf"), values: map[string][]string{}}
	for _, path := range filepath.SplitList(c.source) {
		if err := c.readFile(disk, path); err != nil {
			return nil, fmt.Errorf("read the Kerberos configuration: %w", err)
		}
	}
	return c, nil
}

func (c *krb5Conf) readFile(disk vfs.FS, path string) error {
	if c.files++; c.files > confFilesMax {
		return fmt.Errorf("more than %d files are included; check whether %s includes itself", confFilesMax, path)
	}
	content, err := vfs.ReadFile(disk, path, fileMax)
	if err != nil {
		return unlessMissing(err)
	}
	var within []string
	for line := range strings.Lines(string(content)) {
		line = strings.TrimSpace(line)
		name, value, assigns := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch words := strings.Fields(line); {
		case line == "" || line[0] == '#' || line[0] == ';':
		case words[0] == "include" && len(words) == 2:
			err = c.readFile(disk, words[1])
		case words[0] == "includedir" && len(words) == 2:
			err = c.readDir(disk, words[1])
		case line[0] == '[':
			within = []string{strings.Trim(words[0], "[]*")}
		case line[0] == '}' && len(within) > 1:
			within = within[:len(within)-1]
		case assigns && (value == "" || value[0] == '{'): // The brace may also stand on the next line.
			within = append(within, name)
		case assigns:
			key := strings.Join(within, " ") + " " + name
			c.values[key] = append(c.values[key], strings.Trim(value, `"`))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *krb5Conf) readDir(disk vfs.FS, dir string) error {
	entries, err := disk.ReadDir(dir)
	if err != nil {
		return unlessMissing(err)
	}
	for _, e := range entries {
		if e.IsDir || !includedName.MatchString(e.Name) {
			continue
		}
		if err := c.readFile(disk, filepath.Join(dir, e.Name)); err != nil {
			return err
		}
	}
	return nil
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// first returns the first value of a key, which is the one that counts, or "".
func (c *krb5Conf) first(key string) string { return cmp.Or(c.values[key]...) }

func (c *krb5Conf) defaultRealm() string { return c.first("libdefaults default_realm") }

// usesDNS reports whether the KDCs of a realm that lists none may be looked up in DNS.
func (c *krb5Conf) usesDNS() bool {
	return len(c.values) > 0 && isOnByDefault(cmp.Or(c.first("libdefaults dns_lookup_kdc"), c.first("libdefaults dns_fallback")))
}

// isOnByDefault reports whether the value of a boolean entry is true or absent.
func isOnByDefault(value string) bool {
	return slices.Contains([]string{"", "true", "t", "yes", "y", "on", "1"}, strings.ToLower(value))
}

// realmOf returns the realm that [domain_realm] gives to the host or to its nearest domain, or "".
func (c *krb5Conf) realmOf(host string) string {
	for host != "" {
		_, domain, _ := strings.Cut(host, ".")
		if realm := cmp.Or(c.first("domain_realm "+host), c.first("domain_realm ."+domain)); realm != "" {
			return realm
		}
		host = domain
	}
	return ""
}
