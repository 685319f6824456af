package recordpages

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
)

func TestWrite_WarnsOfKeysInOtherPartitions(t *testing.T) {
	t.Parallel()
	f := start(t, consoletest.Options{Set: []string{"log.cleanup.policy=compact"}}, time.Hour)
	f.create("users", 6)
	f.create("drafts", 1)
	cl := f.producer()
	f.produce(cl, &kgo.Record{Topic: "drafts", Key: []byte("b"), Value: []byte("2")})
	for key, partition := range map[string]int32{"a": 3, "b": 5, "c": 3, "d": 0} { // These are librdkafka's partitions.
		f.produce(cl, &kgo.Record{Topic: "users", Partition: partition, Key: []byte(key), Value: []byte("1")})
	}
	const path, warning = "/topics/users/records/write", "match the partitioner librdkafka"
	form := url.Values{"key": {"b"}, "value": {""}, "value-as": {"tombstone"}}
	f.want(f.b.Post(path, form), http.StatusUnprocessableEntity, "Nothing was written", warning)
	form.Set("partitioner", "librdkafka")
	f.want(f.b.Post(path, form), http.StatusOK, "partition 5, offset 1")
	form.Set("partitioner", "java")
	form.Set("anyway", "1")
	f.want(f.b.Post(path, form), http.StatusOK, "acknowledged", "!partition 5,")

	const again = "/topics/drafts/records/0/0/again?plan=1&to=users"
	f.page(again, warning)
	f.page(again+"&partitioner=librdkafka", "!"+warning)
}
