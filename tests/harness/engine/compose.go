//go:build rig

package engine

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// service is the part of a service of Compose that decides whether it works.
type service struct {
	Image       string
	Hostname    string
	User        string
	Entrypoint  words
	Command     words
	Environment variables
	Ports       []string
	Volumes     []string
	Restart     string
	DependsOn   dependencies `yaml:"depends_on"`
	Healthcheck struct{ Test check }
}

// words are a list, or a line that is split as a shell does it, without expanding anything.
type words []string

func (w *words) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.ScalarNode {
		return n.Decode((*[]string)(w))
	}
	split, err := exec.Command("python3", "-c", `import shlex, sys; print(*shlex.split(sys.argv[1]), sep="\0", end="")`, n.Value).Output()
	*w = strings.Split(string(split), "\x00")
	return err
}

// check is the command line of a health check.
type check []string

func (c *check) UnmarshalYAML(n *yaml.Node) error {
	list := []string{"CMD-SHELL", n.Value}
	if n.Kind != yaml.ScalarNode {
		if err := n.Decode(&list); err != nil {
			return err
		}
	}
	*c = list[1:]
	if list[0] == "CMD-SHELL" {
		*c = []string{"/bin/sh", "-c", list[1]}
	}
	return nil
}

// variables are NAME=value, from a list or a map.
type variables []string

func (v *variables) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.SequenceNode {
		return n.Decode((*[]string)(v))
	}
	var byName map[string]string
	err := n.Decode(&byName)
	for name, value := range byName {
		*v = append(*v, name+"="+value)
	}
	return err
}

// dependencies are conditions by service. A list has none but that they have started.
type dependencies map[string]struct{ Condition string }

func (d *dependencies) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.SequenceNode {
		return n.Decode((*map[string]struct{ Condition string })(d))
	}
	*d = dependencies{}
	for _, name := range n.Content {
		(*d)[name.Value] = struct{ Condition string }{}
	}
	return nil
}

// Project is the services of a Compose file that have the engine's image. The others are not run, and nobody waits for them.
type Project struct {
	services   map[string]service
	Containers map[string]*Container
}

// Compose creates the containers of a file whose image is called image. vars fill its placeholders.
func (e *Engine) Compose(file []byte, image string, vars map[string]string) (*Project, error) {
	text := os.Expand(string(file), func(name string) string {
		if name == "$" {
			return name
		}
		return vars[name]
	})
	var parsed struct{ Services map[string]service }
	if err := yaml.Unmarshal([]byte(text), &parsed); err != nil {
		return nil, err
	}
	maps.DeleteFunc(parsed.Services, func(_ string, s service) bool { return s.Image != image })
	p := &Project{services: parsed.Services, Containers: map[string]*Container{}}
	for _, name := range slices.Sorted(maps.Keys(p.services)) {
		spec, err := p.services[name].spec(name)
		if err == nil {
			p.Containers[name], err = e.Create(spec)
		}
		if err != nil {
			return nil, fmt.Errorf("service %s: %w", name, err)
		}
	}
	return p, nil
}

func (s service) spec(name string) (Spec, error) {
	spec := Spec{Name: name, Hostname: s.Hostname, User: s.User, Entrypoint: s.Entrypoint, Cmd: s.Command, Env: s.Environment,
		Ports: map[int]int{}, Volumes: map[string]string{}}
	for _, mapping := range s.Ports {
		parts := strings.Split(mapping, ":")
		outer, err := strconv.Atoi(parts[len(parts)-2])
		if err != nil {
			return spec, err
		}
		inner, err := strconv.Atoi(parts[len(parts)-1])
		if err != nil {
			return spec, err
		}
		spec.Ports[inner] = outer
	}
	for _, mount := range s.Volumes {
		if parts := strings.Split(mount, ":"); !strings.Contains(parts[0], "/") { // nothing of the machine is mounted
			spec.Volumes[parts[1]] = parts[0]
		}
	}
	return spec, nil
}

// Up starts the services in the order of their dependencies. It returns when every health check has passed, and every
// service with a restart policy of "no" or on-failure has ended with status 0.
func (p *Project) Up(ctx context.Context) error {
	started := map[string]bool{}
	names := slices.Sorted(maps.Keys(p.services))
	for _, name := range names {
		if err := p.start(ctx, name, started); err != nil {
			return err
		}
	}
	for _, name := range names {
		if err := p.await(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (p *Project) start(ctx context.Context, name string, started map[string]bool) error {
	s, ours := p.services[name]
	if !ours || started[name] {
		return nil
	}
	started[name] = true
	for other, needs := range s.DependsOn {
		if err := p.start(ctx, other, started); err != nil {
			return err
		}
		if needs.Condition == "" || needs.Condition == "service_started" {
			continue
		}
		if err := p.await(ctx, other); err != nil {
			return err
		}
	}
	return p.Containers[name].Start()
}

// await waits until a job has ended well, or a service is healthy.
func (p *Project) await(ctx context.Context, name string) error {
	s, c := p.services[name], p.Containers[name]
	if c == nil {
		return nil
	}
	job := s.Restart == "no" || s.Restart == "on-failure"
	for said := []byte(nil); ; {
		status, ended := c.Wait(100 * time.Millisecond)
		var err error
		switch {
		case ended && job && status == 0, !ended && !job && s.Healthcheck.Test == nil:
			return nil
		case ended:
			return fmt.Errorf("%s ended with status %d:\n%s", name, status, c.Log())
		case !job:
			if said, err = c.Exec(ctx, s.Healthcheck.Test...).CombinedOutput(); err == nil {
				return nil
			}
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s is neither healthy nor done: %w\n%s", name, ctx.Err(), said)
		}
	}
}

// Down stops and removes the containers. Their volumes stay.
func (p *Project) Down() {
	for _, c := range p.Containers {
		c.Stop(time.Minute)
		c.remove()
	}
}
