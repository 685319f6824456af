package connect

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// profiles is the content of the CLI's configuration file: all profiles and the name of the current one.
type profiles struct {
	Current  string             `yaml:"current,omitempty"`
	Profiles map[string]Profile `yaml:"profiles"`
}

// Profile holds the addresses and client properties for connecting to one cluster.
type Profile struct {
	Brokers []string `yaml:"brokers,omitempty" json:"brokers"`
	Admin   string   `yaml:"admin,omitempty" json:"admin,omitempty"`
	Options []string `yaml:"options,omitempty" json:"options,omitempty"` // client properties as KEY=VALUE, like -X
	// SchemaRegistry is the URL of a schema registry. Its credentials and certificates are set in Options.
	SchemaRegistry string `yaml:"schema_registry,omitempty" json:"schema_registry,omitempty"`
}

// Redacted returns a copy of the profile with its secrets hidden, for printing.
func (p Profile) Redacted() Profile {
	p.Options = redactOptions(p.Options)
	p.SchemaRegistry = schemalookup.ShowURL(p.SchemaRegistry)
	return p
}

// profileFile returns the path of the file that holds the profiles.
func (a *App) profileFile() (string, error) {
	if name := a.Streams.Getenv("HOLDFAST_CONFIG"); name != "" {
		return name, nil
	}
	if dir := a.Streams.Getenv("XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "holdfast", "config.yaml"), nil
	}
	home := a.Streams.Getenv("HOME")
	if home == "" {
		home = a.Streams.Getenv("USERPROFILE") // the home directory on Windows
	}
	if filepath.IsAbs(home) {
		return filepath.Join(home, ".config", "holdfast", "config.yaml"), nil
	}
	return "", failure.WithFix(errors.New("no file for profiles: neither HOLDFAST_CONFIG, XDG_CONFIG_HOME nor HOME is set"), "Set HOLDFAST_CONFIG to the path of a file.")
}

func (a *App) LoadProfiles() (profiles, error) {
	p := profiles{Profiles: map[string]Profile{}}
	name, err := a.profileFile()
	if err != nil {
		return p, err
	}
	const most = 1 << 20
	data, err := a.Streams.ReadInput(name, most)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		err = yaml.Unmarshal(data, &p)
	}
	if err != nil {
		return p, fmt.Errorf("read the profiles in %s: %w", name, err)
	}
	if p.Profiles == nil {
		p.Profiles = map[string]Profile{}
	}
	return p, nil
}

// SaveProfiles replaces the profiles file atomically, so that a crash leaves either the old or the new content.
func (a *App) SaveProfiles(p profiles) error {
	name, err := a.profileFile()
	if err != nil {
		return err
	}
	data, err := yaml.Marshal(p)
	if err != nil {
		return err
	}
	if err := ReplacePrivate(name, data); err != nil {
		return fmt.Errorf("save the profiles: %w", err)
	}
	return nil
}

// ReplacePrivate atomically replaces a file with one that only its owner can read. Concurrent commands may safely
// replace the same file.
func ReplacePrivate(name string, data []byte) error {
	const privateDir = 0o700
	if err := os.MkdirAll(filepath.Dir(name), privateDir); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+"-*.new") // CreateTemp uses mode 0600.
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = display.CmpOr(display.CmpOr(err, f.Sync()), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}

// ChosenProfile returns the profile named by --profile or HOLDFAST_PROFILE, or else the current profile. The name
// is empty if there is none.
func (a *App) ChosenProfile() (string, Profile, error) {
	name := a.Profile
	if name == "" {
		name = a.Streams.Getenv("HOLDFAST_PROFILE")
	}
	all, err := a.LoadProfiles()
	if name == "" {
		if err != nil {
			if _, where := a.profileFile(); where != nil {
				// Without a home directory there are no profiles. That is no error, because none was requested.
				return "", Profile{}, nil
			}
			return "", Profile{}, err
		}
		if name = all.Current; name == "" {
			return "", Profile{}, nil
		}
	}
	if err != nil {
		return "", Profile{}, err
	}
	p, ok := all.Profiles[name]
	if !ok {
		return "", p, UnknownProfile(name)
	}
	return name, p, nil
}

func UnknownProfile(name string) error {
	return &failure.Failure{Code: command.ExitUsage, Err: fmt.Errorf("there is no profile %q", name), Fix: "`holdfast profile list` shows what exists; `holdfast profile create NAME -b HOST:PORT` creates one."}
}

// CompleteProfiles completes profile names for the shell.
func (a *App) CompleteProfiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	all, err := a.LoadProfiles()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return slices.Sorted(maps.Keys(all.Profiles)), cobra.ShellCompDirectiveNoFileComp
}
