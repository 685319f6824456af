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
	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// profiles is the configuration file of the client's commands.
type profiles struct {
	Current  string             `yaml:"current,omitempty"`
	Profiles map[string]Profile `yaml:"profiles"`
}

// Profile is what one cluster is reached by.
type Profile struct {
	Brokers []string `yaml:"brokers,omitempty" json:"brokers"`
	Admin   string   `yaml:"admin,omitempty" json:"admin,omitempty"`
	Options []string `yaml:"options,omitempty" json:"options,omitempty"` // -X KEY=VALUE
	// SchemaRegistry is a URL. Its login and its certificates are among the Options.
	SchemaRegistry string `yaml:"schema_registry,omitempty" json:"schema_registry,omitempty"`
}

// Shown is the profile as it may be printed.
func (p Profile) Shown() Profile {
	p.Options = shownOptions(p.Options)
	p.SchemaRegistry = registry.ShowURL(p.SchemaRegistry)
	return p
}

// profileFile is where the profiles are.
func (a *App) profileFile() (string, error) {
	if name := a.Streams.Getenv("HOLDFAST_CONFIG"); name != "" {
		return name, nil
	}
	if dir := a.Streams.Getenv("XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "holdfast", "config.yaml"), nil
	}
	home := a.Streams.Getenv("HOME")
	if home == "" {
		home = a.Streams.Getenv("USERPROFILE") // Windows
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

// SaveProfiles replaces the file at once, so that a crash leaves the old or the
// new one.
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

// ReplacePrivate replaces a file that only its owner reads, whole or not at all; another
// command may do the same.
func ReplacePrivate(name string, data []byte) error {
	const privateDir = 0o700
	if err := os.MkdirAll(filepath.Dir(name), privateDir); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+"-*.new") // with mode 0600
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

// ChosenProfile is the profile that holds for this command; its name is empty
// where there is none.
func (a *App) ChosenProfile() (string, Profile, error) {
	name := a.Profile
	if name == "" {
		name = a.Streams.Getenv("HOLDFAST_PROFILE")
	}
	all, err := a.LoadProfiles()
	if name == "" {
		if err != nil {
			if _, where := a.profileFile(); where != nil {
				return "", Profile{}, nil // no home: no profiles, and nobody asked for one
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

// CompleteProfiles offers the names of profiles to the shell.
func (a *App) CompleteProfiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	all, err := a.LoadProfiles()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return slices.Sorted(maps.Keys(all.Profiles)), cobra.ShellCompDirectiveNoFileComp
}
