//go:build rig

package copies_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// reader is a client with one set of options.
type reader struct {
	name   string
	client string
	// uncommitted selects read_uncommitted.
	uncommitted bool
	// keepsMarkers makes franz-go return transaction markers, which the reader then marks like records.
	keepsMarkers bool
	// commitsEpoch0 makes franz-go commit offsets whose leader epoch is left at 0. Such a reader tries only the originals.
	commitsEpoch0 bool
}

// The clients.
const (
	java       = "java"
	librdkafka = "librdkafka"
	franz      = "franz-go"
	brod       = "brod"
)

var readers = []reader{
	{name: "java", client: java},
	{name: "java-uncommitted", client: java, uncommitted: true},
	{name: "librdkafka", client: librdkafka},
	{name: "franz-go", client: franz},
	{name: "franz-go-markers", client: franz, keepsMarkers: true},
	{name: "franz-go-epoch-0", client: franz, commitsEpoch0: true},
	{name: "brod", client: brod},
}

func (r reader) reads(place string) bool {
	return !r.commitsEpoch0 || place == onKafka || place == original
}

func groupOf(r reader, place string) string { return r.name + "." + place }

// job is one run of a reader in one place: it resumes at its group's offsets, reads all topics to their ends, and commits.
type job struct {
	reader reader
	place  string
	at     *cluster
	// seen has an entry for each topic of the place, which the client fills in.
	seen map[string]*reading
}

// reading is what a client has returned from one topic.
type reading struct {
	// events has the offset of each record that equals the written one, and the text of everything else.
	events   []string
	position int64
}

func newJob(r reader, place string, at *cluster) job {
	j := job{reader: r, place: place, at: at, seen: map[string]*reading{}}
	for _, topic := range j.topics() {
		j.seen[topic] = &reading{position: -1}
	}
	return j
}

func (j job) group() string { return groupOf(j.reader, j.place) }

func (j job) topics() (topics []string) {
	for _, h := range histories {
		topics = append(topics, topicOf(j.place, h))
	}
	return topics
}

// committed returns the group's offset in each topic, or -1.
func (j job) committed(ctx context.Context) (map[string]int64, error) {
	fetched, err := j.at.admin.FetchOffsets(ctx, j.group())
	offsets := map[string]int64{}
	for _, topic := range j.topics() {
		offsets[topic] = -1
	}
	fetched.Each(func(o kadm.OffsetResponse) { offsets[o.Topic] = o.At })
	return offsets, errors.Join(err, fetched.Error())
}

// add notes a record whose content is in the form of contentOf.
func (r *reading) add(offset int64, content string) {
	event := fmt.Sprint(offset)
	if content != contentOf(recordAt(offset)) {
		event += "(" + content + ")"
	}
	r.events = append(r.events, event)
}

// contentOf formats a record as the programs in testdata do, and a transaction marker as its type.
func contentOf(r *kgo.Record) string {
	if r.Attrs.IsControl() {
		return map[string]string{"\x00\x00\x00\x00": "abort", "\x00\x00\x00\x01": "commit"}[string(r.Key)]
	}
	content := fmt.Sprintf("%s,%s,%d", r.Key, r.Value, r.Timestamp.UnixMilli())
	for _, h := range r.Headers {
		content += fmt.Sprintf(",%s=%s", h.Key, h.Value)
	}
	return content
}

// programs has the commands that run Java and librdkafka.
type programs map[string]rig.Command

func installPrograms(t *testing.T) programs {
	jars, classes := sites.Kafka44.Classpath(t), rig.TempDir(t)
	out, err := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", jars, "-d", classes,
		"testdata/Read.java").CombinedOutput()
	if err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	python, err := rig.Install("confluent-kafka", []string{"python3", "-m", "venv", "venv"},
		[]string{"venv/bin/python", "-m", "pip", "install", "-q", "confluent-kafka==2.16.2"})
	if err != nil {
		rig.Missing(t, "clients", err.Error())
	}
	return programs{
		java:       sites.Java(sites.Small, classes+":"+jars, "", "Read"),
		librdkafka: {Path: filepath.Join(python, "venv/bin/python"), Args: []string{"testdata/read.py"}},
	}
}

// run does all jobs of a client in one process. Each argument is a job: ADDRESS GROUP ISOLATION TOPIC... The process prints
// "record GROUP TOPIC OFFSET CONTENT" for each record, and finally "position GROUP TOPIC OFFSET" for each topic.
func (p programs) run(t *testing.T, client string, jobs []job) {
	c := p[client]
	c.Args, c.Log = slices.Clone(c.Args), filepath.Join(rig.TempDir(t), client+".log")
	byGroup := map[string]job{}
	for _, j := range jobs {
		isolation := "read_committed"
		if j.reader.uncommitted {
			isolation = "read_uncommitted"
		}
		c.Args = append(c.Args, strings.Join(append([]string{j.at.addr, j.group(), isolation}, j.topics()...), " "))
		byGroup[j.group()] = j
	}
	process := sites.Run(t, c)
	status, err := process.WaitExit(2 * timeout)
	if err != nil || status != 0 {
		t.Fatalf("%s: exit status %d, want 0: %v\n%s", client, status, err, process.Tail(4000))
	}
	out, err := os.ReadFile(c.Log)
	must(t, err)
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		if len(words) < 4 || words[0] != "record" && words[0] != "position" {
			continue // The line is from the client's log.
		}
		offset, err := strconv.ParseInt(words[3], 10, 64)
		must(t, err)
		seen := byGroup[words[1]].seen[words[2]]
		if words[0] == "record" {
			seen.add(offset, strings.Join(words[4:], " "))
		} else {
			seen.position = offset
		}
	}
}
