package serve

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/node/machine"
	"holdfast/internal/ops"
	"holdfast/internal/ops/decode/registry"
)

// Dev itself holds the registry's usual port, and passes connections on to a broker that runs. So one address outlasts the kill of
// any broker, two devs cannot both believe that it is theirs, and 8082 and 8083 stay free for a REST proxy and Kafka Connect.
const (
	devRegistryAddress = "127.0.0.1:8081"
	anyLoopbackPort    = "127.0.0.1:0"
	devRelaysMax       = 1024
)

// devRegistry is the schema registry of dev. The zero value leaves it to the user's settings.
type devRegistry struct {
	front  net.Listener
	whyOff string
}

// claimRegistry takes the usual port, unless the user's settings speak of a registry. It then gives the brokers ports behind it.
func (a *app) claimRegistry(o *serverOptions) (r devRegistry) {
	if info, err := os.Stat(o.file); o.file == "-" || err == nil && !info.Mode().IsRegular() { // a pipe can be read only once
		return r
	}
	with := *o
	with.schemasDefault = anyLoopbackPort
	if o.secure {
		with.schemasDefault = "https://" + anyLoopbackPort
	}
	asSet, _, badSet := a.brokerConfig(*o)
	asDefault, _, badDefault := a.brokerConfig(with)
	switch {
	case badSet != nil || badDefault != nil, asSet.Schemas.Listen != "", asDefault.Schemas.Listen == "":
		return r // the caller meets a wrong setting, too
	case slices.ContainsFunc(asSet.SchemaRegistry(), func(s config.Setting) bool { return s.Key == registry.URLProperty && s.Value != "" }):
		return devRegistry{whyOff: registry.URLProperty + " names another one"} // which starts after the brokers, and may want the port
	}
	front, err := listenAlone(devRegistryAddress)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		r.whyOff = devRegistryAddress + " is in use"
	case err != nil:
		r.whyOff = err.Error()
	default:
		r.front, *o = front, with
	}
	return r
}

// listenAlone also fails beside a program that listens on all addresses, whose clients macOS would hand to us.
func listenAlone(address string) (net.Listener, error) {
	if runtime.GOOS != "linux" && ops.Listens(address) {
		return nil, syscall.EADDRINUSE
	}
	return net.Listen("tcp", address)
}

func (r devRegistry) close() {
	if r.front != nil {
		_ = r.front.Close() // connections end with their brokers
	}
}

// open serves clients from now on, and returns their schema.registry.url; empty: there is none.
func (r devRegistry) open(b *config.Broker, brokers ...string) string {
	if r.front != nil {
		go r.accept(brokers)
		return schemasURL(b, r.front.Addr().String())
	}
	var urls []string
	for _, address := range brokers {
		if address != "" {
			urls = append(urls, schemasURL(b, address))
		}
	}
	return strings.Join(urls, ",")
}

func (r devRegistry) accept(brokers []string) {
	relays := make(chan struct{}, devRelaysMax)
	for {
		client, err := r.front.Accept()
		if err != nil {
			r.close() // clients are refused, and not left waiting
			return
		}
		relays <- struct{}{}
		go func() {
			relay(client, brokers)
			<-relays
		}()
	}
}

// relay connects a client with the first broker that takes it.
func relay(client net.Conn, brokers []string) {
	defer client.Close()
	for _, address := range brokers {
		broker, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			continue
		}
		go func() {
			defer broker.Close()
			_, _ = io.Copy(broker, client) // either side learns of an error by the end of its connection
		}()
		_, _ = io.Copy(client, broker)
		return
	}
}

// text tells a person of the URL that open has returned.
func (r devRegistry) text(url string) string {
	switch {
	case r.whyOff != "":
		return fmt.Sprintf("no port, because %s; --set %s=HOST:PORT gives it one", r.whyOff, config.SchemasListenKey)
	case url == "":
		return "no port"
	case r.front != nil && machine.InImage():
		return fmt.Sprintf("%s, only inside this container; --set %s=:8081 opens it", url, config.SchemasListenKey)
	}
	return url
}

func schemasURL(b *config.Broker, address string) string {
	if b.Schemas.TLS != nil {
		return "https://" + address
	}
	return "http://" + address
}

// planSchemas is where the next broker has its registry; empty: nowhere.
func (d *devCluster) planSchemas() (string, error) {
	if d.first.Schemas.Listen == "" {
		return "", nil
	}
	at, err := config.ParseEndpoint(d.first.Schemas.Listen)
	if err != nil {
		return "", err
	}
	for { // the system may name a free port twice
		address, err := countOn(at.Host, int(at.Port), len(d.brokers))
		if err != nil || !slices.ContainsFunc(d.brokers, func(b *devBroker) bool { return b.schemas == address }) {
			return address, err
		}
	}
}

func (d *devCluster) openRegistry() string {
	var addresses []string
	for _, b := range d.brokers {
		addresses = append(addresses, b.schemas)
	}
	return d.registry.open(d.first, addresses...)
}
