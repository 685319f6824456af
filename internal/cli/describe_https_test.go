package cli_test

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker that gives no report on the client port is asked at its admin listener. If it advertises an https URL for that
// listener, the command must use TLS.
func TestTopicDescribe_AsksAnAdminListenerWithItsScheme(t *testing.T) {
	t.Parallel()
	adminServer := httptest.NewUnstartedServer(http.NotFoundHandler())
	adminServer.Config.ErrorLog = log.New(io.Discard, "", 0)
	adminServer.StartTLS()
	defer adminServer.Close()
	c, addr := fake(t, "t")
	c.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		asked := req.(*kmsg.DescribeConfigsRequest).Resources[0]
		if asked.ResourceType != kmsg.ConfigResourceTypeBroker {
			return nil, nil, false
		}
		out := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		out.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName,
			Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "admin.listen", Value: &adminServer.URL}}}}
		return out, nil, true
	})
	r := whenAllAnswer(t, "topic", "describe", "t", "-b", addr)
	if strings.Contains(r.out, "http://") || !strings.Contains(r.out, "certificate") {
		t.Errorf("it was not asked with TLS: %s%s", r.out, r.err)
	}
	r = whenAllAnswer(t, "topic", "describe", "t", "-b", addr, "--admin", adminServer.Listener.Addr().String())
	if !strings.Contains(r.out, "name it as https://HOST:PORT") {
		t.Errorf("named without its scheme: %s%s", r.out, r.err)
	}
}
