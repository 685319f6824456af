package api

import "testing"

// A client may send ApiVersions after its first Produce. Reports of dropped records must then name the software that it has sent.
func TestSender_FollowsTheSoftwareThatTheClientNames(t *testing.T) {
	r := &Request{Conn: &Conn{}}
	first := r.sender()
	if r.sender() != first {
		t.Error("the sender was made anew although nothing has changed")
	}
	r.Conn.Software.Store(&Software{Name: "librdkafka", Version: "2.3.0"})
	if got := r.sender().client; got.Software != "librdkafka" || got.Version != "2.3.0" {
		t.Errorf("the client is %+v, want librdkafka 2.3.0", got)
	}
}
