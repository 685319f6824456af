package serve

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/node/machine"
	"holdfast/internal/ops/decode/schemalookup"
)

// The dev process itself listens on the schema registry's usual port and relays connections to a running broker.
// One address therefore survives the kill of any broker, two dev processes cannot both own it, and 8082 and 8083
// stay free for a REST proxy and Kafka Connect.
const (
	devRegistryAddress = "127.0.0.1:8081"
	anyLoopbackPort    = "127.0.0.1:0"
	devRelaysMax       = 1024
)

// devRegistry is dev's proxy for the built-in schema registry. The zero value has no proxy, and leaves the
// registry's listener to the user's settings.
type devRegistry struct {
	front  net.Listener
	whyOff string
}

// claimRegistry listens on port 8081, unless the user's settings configure a schema registry. On success it changes
// `o` so that the brokers serve their registries on free ports behind the proxy.
func (a *app) claimRegistry(o *serverOptions) (r devRegistry) {
	// The checks below read the config file, and a pipe can be read only once.
	if info, err := os.Stat(o.file); o.file == "-" || err == nil && !info.Mode().IsRegular() {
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
		return r // An invalid setting is not reported here, because the caller runs into it too.
	case slices.ContainsFunc(asSet.SchemaRegistry(), func(s config.Setting) bool {
		return s.Key == schemalookup.URLProperty &&
			s.Value != ""
	}):
		// Leave the port free: the external registry starts after the brokers, and may need it.
		return devRegistry{whyOff: schemalookup.URLProperty + " names another one"}
	}
	front, err := listenExclusive(devRegistryAddress)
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

func (r devRegistry) close() {
	if r.front != nil {
		_ = r.front.Close() // Only the listener is closed. Relayed connections end when their brokers stop.
	}
}

// open starts the proxy, if there is one, and returns the schema.registry.url for clients, or "" if there is none.
// `brokers` are the addresses of the brokers' registries.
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
			r.close() // Close the listener, so that clients are refused rather than left waiting.
			return
		}
		relays <- struct{}{}
		go func() {
			relay(client, brokers)
			<-relays
		}()
	}
}

// relay forwards a client's connection to the first broker that accepts a connection.
func relay(client net.Conn, brokers []string) {
	defer client.Close()
	for _, address := range brokers {
		broker, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			continue
		}
		go func() {
			defer broker.Close()
			_, _ = io.Copy(broker, client) // Errors are ignored, because each side notices when its connection closes.
		}()
		_, _ = io.Copy(client, broker)
		return
	}
}

// text describes the registry's URL, as returned by open, for the user, or explains why there is none.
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

// planSchemas returns the schema registry address for the next broker of the dev cluster, or "" if the brokers have
// no registry listener.
func (d *devCluster) planSchemas() (string, error) {
	if d.first.Schemas.Listen == "" {
		return "", nil
	}
	at, err := config.ParseEndpoint(d.first.Schemas.Listen)
	if err != nil {
		return "", err
	}
	for { // Retry on a duplicate, because the operating system may offer the same free port twice.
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
