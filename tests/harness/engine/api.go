//go:build rig

package engine

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

type object = map[string]any

// api answers as Docker Engine API 1.44 does.
type api struct {
	*Engine
	execs sync.Map // *execution by id
}

// Serve opens Docker's API, and returns the value for DOCKER_HOST. Every image name means the engine's image.
func (e *Engine) Serve() string {
	socket := filepath.Join(e.dir, "docker.sock")
	l, err := net.Listen("unix", socket)
	must(e.tb, err)
	routes, version := (&api{Engine: e}).routes(), regexp.MustCompile(`^/v[0-9.]+`)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path, r.URL.RawPath = version.ReplaceAllString(r.URL.Path, ""), ""
		w.Header().Set("Api-Version", "1.44")
		routes.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(l) }() // it ends with Close
	e.tb.Cleanup(func() { server.Close() })
	return "unix://" + socket
}

func (a *api) routes() *http.ServeMux {
	mux := http.NewServeMux()
	bridge := object{"Name": "bridge", "Id": "bridge", "Driver": "bridge", "IPAM": object{"Config": []object{{"Gateway": gateway}}}}
	for route, answer := range map[string]any{
		"GET /_ping":   "OK",
		"GET /version": object{"Version": "25.0.0", "ApiVersion": "1.44", "MinAPIVersion": "1.24", "Os": "linux"},
		"GET /info": object{"ServerVersion": "25.0.0", "OperatingSystem": "a stand-in", "OSType": "linux", "MemTotal": 1 << 32,
			"Labels": []string{}, "Runtimes": object{}, "IndexServerAddress": "https://registry.invalid/"},
		"GET /images/json":     []object{},
		"GET /images/":         object{"Id": "sha256:" + strings.Repeat("0", 64), "Created": time.Now(), "Os": "linux", "Config": object{}},
		"GET /containers/json": []object{},
		"GET /volumes":         object{"Volumes": []object{}},
		"GET /networks":        []object{bridge},
		"GET /networks/bridge": bridge,
	} {
		mux.HandleFunc(route, func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, answer) })
	}
	mux.HandleFunc("POST /containers/create", a.create)
	mux.HandleFunc("POST /exec/{id}/start", a.startExec)
	mux.HandleFunc("GET /exec/{id}/json", a.inspectExec)
	for route, handle := range map[string]func(http.ResponseWriter, *http.Request, *Container){
		"GET /containers/{id}/json":    a.inspect,
		"GET /containers/{id}/logs":    logs,
		"PUT /containers/{id}/archive": unpack,
		"POST /containers/{id}/exec":   a.createExec,
		"POST /containers/{id}/start":  act((*Container).Start),
		"POST /containers/{id}/stop":   act(func(c *Container) error { c.Stop(time.Second); return nil }),
		"POST /containers/{id}/kill":   act(func(c *Container) error { c.Stop(0); return nil }),
		"DELETE /containers/{id}":      act(func(c *Container) error { c.remove(); return nil }),
	} {
		mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
			for _, c := range a.Containers() {
				if strings.HasPrefix(c.ID, r.PathValue("id")) {
					handle(w, r, c)
					return
				}
			}
			reply(w, http.StatusNotFound, object{"message": "No such container"})
		})
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		fail(w, fmt.Errorf("the stand-in does not know %s %s", r.Method, r.URL.Path))
	})
	return mux
}

func reply(w http.ResponseWriter, status int, answer any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer) // the client may have gone
}

func fail(w http.ResponseWriter, err error) {
	reply(w, http.StatusInternalServerError, object{"message": err.Error()})
}

func act(do func(*Container) error) func(http.ResponseWriter, *http.Request, *Container) {
	return func(w http.ResponseWriter, _ *http.Request, c *Container) {
		if err := do(c); err != nil {
			fail(w, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

func (a *api) create(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Hostname, User       string
		Entrypoint, Cmd, Env []string
		ExposedPorts         map[string]any
	}
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		fail(w, err)
		return
	}
	s := Spec{Hostname: q.Hostname, User: q.User, Entrypoint: q.Entrypoint, Cmd: q.Cmd, Env: q.Env, Ports: map[int]int{}}
	for name := range q.ExposedPorts {
		port, err := strconv.Atoi(strings.TrimSuffix(name, "/tcp"))
		if err != nil {
			fail(w, err)
			return
		}
		s.Ports[port] = 0
	}
	c, err := a.Create(s)
	if err != nil {
		fail(w, err)
		return
	}
	reply(w, http.StatusCreated, object{"Id": c.ID, "Warnings": []string{}})
}

func (a *api) inspect(w http.ResponseWriter, _ *http.Request, c *Container) {
	status, ended := c.Wait(0)
	state := object{"Status": "created", "Running": c.Running(), "ExitCode": status, "StartedAt": time.Time{}, "FinishedAt": time.Time{}}
	if p := c.process.Load(); p != nil {
		state["Status"], state["StartedAt"] = "running", p.began
	}
	if ended {
		state["Status"], state["FinishedAt"] = "exited", time.Now()
	}
	ports, exposed := object{}, object{}
	for inner, outer := range c.Ports {
		name := fmt.Sprint(inner, "/tcp")
		ports[name], exposed[name] = []object{{"HostIp": "0.0.0.0", "HostPort": strconv.Itoa(outer)}}, object{}
	}
	reply(w, http.StatusOK, object{"Id": c.ID, "Name": "/" + c.Name, "State": state,
		"Config":     object{"Hostname": c.Hostname, "Env": c.Env, "Tty": false, "Labels": object{}, "ExposedPorts": exposed},
		"HostConfig": object{"NetworkMode": "bridge", "PortBindings": ports, "LogConfig": object{"Type": "json-file"}},
		"NetworkSettings": object{"Ports": ports, "IPAddress": c.Address,
			"Networks": object{"bridge": object{"NetworkID": "bridge", "IPAddress": c.Address, "Gateway": gateway}}}})
}

func unpack(w http.ResponseWriter, r *http.Request, c *Container) {
	archive, err := io.ReadAll(r.Body)
	if err != nil {
		fail(w, err)
		return
	}
	how := "-xpf"
	if bytes.HasPrefix(archive, []byte{0x1f, 0x8b}) {
		how = "-xzpf"
	}
	tar := exec.Command("tar", how, "-", "--no-overwrite-dir", "-C", c.Path(r.URL.Query().Get("path")))
	tar.Stdin = bytes.NewReader(archive)
	if said, err := tar.CombinedOutput(); err != nil {
		fail(w, fmt.Errorf("%w: %s", err, said))
	}
}

// frame is a piece of standard output in Docker's multiplexed stream.
func frame(text string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{1, 0, 0, 0}, uint32(len(text))), text...)
}

func logs(w http.ResponseWriter, r *http.Request, c *Container) {
	w.Header().Set("Content-Type", "application/vnd.docker.multiplexed-stream")
	follow, _ := strconv.ParseBool(r.URL.Query().Get("follow")) // false where it is not given
	for sent := 0; ; {
		more := follow && c.Running() && r.Context().Err() == nil
		text := c.Log()
		for line := range strings.Lines(text[sent : strings.LastIndexByte(text, '\n')+1]) {
			_, _ = w.Write(frame(line)) // a client that has gone ends the context
			sent += len(line)
		}
		if http.NewResponseController(w).Flush() != nil || !more {
			return
		}
		c.Wait(20 * time.Millisecond)
	}
}

// execution is a command for a container; status is set once done is closed.
type execution struct {
	container *Container
	Cmd       []string
	status    int
	done      chan struct{}
}

func (a *api) createExec(w http.ResponseWriter, r *http.Request, c *Container) {
	x := &execution{container: c, done: make(chan struct{})}
	if err := json.NewDecoder(r.Body).Decode(x); err != nil {
		fail(w, err)
		return
	}
	id := fmt.Sprintf("%p", x)
	a.execs.Store(id, x)
	reply(w, http.StatusCreated, object{"Id": id})
}

func (a *api) execution(r *http.Request) *execution {
	x, _ := a.execs.Load(r.PathValue("id"))
	return x.(*execution)
}

func (a *api) startExec(w http.ResponseWriter, r *http.Request) {
	x := a.execution(r)
	cmd := x.container.Exec(r.Context(), x.Cmd...)
	said, _ := cmd.CombinedOutput() // the status says how it ended
	x.status = cmd.ProcessState.ExitCode()
	close(x.done)
	w.Header().Set("Content-Type", "application/vnd.docker.multiplexed-stream")
	_, _ = w.Write(frame(string(said))) // the client may have gone
}

func (a *api) inspectExec(w http.ResponseWriter, r *http.Request) {
	x := a.execution(r)
	<-x.done
	reply(w, http.StatusOK, object{"Running": false, "ExitCode": x.status})
}
