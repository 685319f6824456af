package cli_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
)

func TestMirror_TheGuideToMoveBack(t *testing.T) {
	t.Parallel()
	s := startChain(t, 150)
	s.new.mirror("promote old --topics invoices,letters --groups billing,mailer --idle 0s -y").want(t, 0)
	work(s.new, "billing", "orders", "invoices --transaction", "20")
	work(s.new, "billing", "orders", "invoices --transaction", "20")
	work(s.new, "mailer", "invoices", "letters", "60")

	back := "move-back old --topics invoices --source-brokers " + s.old.Addresses[0]
	wantJSON(t, s.new.mirror(back+" --dry-run -O json").want(t, 0, `"source_to": 100`, `"there": 90`, `"returned": false`))
	s.new.mirror(back+" --dry-run -O wide").want(t, 0, "mailer   invoices  0          91    30             90", "nothing was changed")
	s.new.mirror(back).want(t, 2, "This closes 1 topic", "--yes")

	g := readGuide(s.new, "move-back.md")
	g.here = strings.NewReplacer("kafka-1:9092", s.old.Addresses[0])
	g.run(1)
	s.new.mirror("status old").want(t, 0, "invoices  returned")
	s.new.produce("invoices", "x\n").want(t, 1, "the topic is closed here", "move-back")
	s.new.run("topic list").want(t, 0, "CLOSED", "returned")
	s.new.run("topic describe invoices").want(t, 0, "returned to its source")
	s.new.mirror(back+" -y").want(t, 0, "Moved back before: invoices")
	s.new.mirror(back+" --give-up -y").want(t, 1, "invoices has gone back", "--force")
	s.new.mirror("promote old --topics invoices -y").want(t, 1, "topic invoices is closed here", "copy it anew")
	s.new.mirror("promote old --idle 0s --dry-run").want(t, 0, "Promoted before: letters\n", "stay so: invoices")
	s.new.mirror("create old --topics invoices -y").want(t, 1, "topic invoices is closed here")
	s.new.mirror("move-group mailer --link old -y").want(t, 1, "topic invoices is closed here")
	work(s.old, "billing", "orders", "invoices", "30")

	closeOnly(t, s.new, "letters")
	s.new.run("cluster health").want(t, 0, "letters: closed for a failback")
	s.new.run("topic delete letters -y").want(t, 1, "letters is in a failback")
	g.run(1)

	page, err := os.ReadFile("../../docs/guide/move-back.md")
	if err != nil {
		t.Fatal(err)
	}
	forward := regexp.MustCompile(`(?m)^    holdfast (.*)$`).FindAllStringSubmatch(string(page), -1)
	for _, line := range forward[:4] {
		s.new.operate(line[1]).want(t, 0)
	}
	work(s.new, "mailer", "invoices", "letters", "40")
	s.new.operate(forward[4][1]+" --idle 0s").want(t, 0)
	work(s.new, "billing", "orders", "invoices", "20")
	work(s.new, "mailer", "invoices", "letters", "20")
	s.new.mirror("promote old --idle 0s -y").want(t, 0, "1 topic promoted and open")
	s.new.mirror("remove old --dry-run").want(t, 0, "no `mirror move-back` and no `mirror save` for invoices, letters, orders")
	if got := s.new.run(`consume letters -o :end -f %v\n`).want(t, 0).out; got != numbered(0, 150) {
		t.Errorf("the letters are\n%s", got)
	}
	if got := s.new.run(`consume invoices-before -o :end -f %v\n`).want(t, 0).out; got != numbered(0, 100) {
		t.Errorf("the topic that went back has\n%s", got)
	}
}

// closeOnly performs only the first failback step, closing the topic, as if the command had then been killed.
func closeOnly(t *testing.T, p cliCluster, topic string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Addresses...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	conn := &ops.Conn{Client: client}
	all, err := ops.Mirrors(t.Context(), conn, "old")
	if err != nil {
		t.Fatal(err)
	}
	step := mirrorcall.FailbackStep{To: mirrorcall.FailingBack}
	for _, x := range all.Links[0].Topics {
		if x.Name == topic {
			step.Topics = append(step.Topics, mirrorcall.FailbackTopic{ID: x.ID})
		}
	}
	if _, err := ops.CallLink(t.Context(), conn, mirrorcall.Call{Kind: mirrorcall.StoreFailbackStep, Link: "old",
		Step: &step}); err != nil {
		t.Fatal(err)
	}
}

func TestMirror_MoveBackTakesOnlyItsOwnFlagsForTheSource(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create orders more -p 1").want(t, 0)
	s.new.mirror("create old --topics .* -y").want(t, 0)
	there := " --source-brokers " + s.old.Addresses[0]
	s.new.mirror("move-back old"+there).want(t, 1, "no promoted topic", "A mirror needs no failback")
	s.new.mirror("promote old --topics orders --idle 0s -y").want(t, 0)
	s.new.produce("orders", numbered(0, 3)).want(t, 0)

	s.new.mirror("move-back old -y").want(t, 2, "--source-brokers HOST:PORT")
	s.new.mirror("move-back old --source-brokers tcp://kafka:9092").want(t, 2, "expected HOST:PORT")
	s.new.mirror("move-back old --source-option acks=some"+there).want(t, 2, "for the source")
	s.new.mirror("move-back old --force"+there).want(t, 2, "only with --give-up")
	s.new.mirror("move-back old -y --source-brokers "+s.new.Addresses[0]).want(t, 1, "leads to", "Correct --source-brokers",
		"No topic was closed")
	s.new.mirror("move-back old --give-up -y").want(t, 0, "None of these topics is closed")

	file := filepath.Join(t.TempDir(), "writer.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+s.old.Addresses[0]+"\nacks=0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantJSON(t, s.new.mirror("move-back old -y -O json --source-config "+file).want(t, 0, `"returned": true`, `"present": 3`))
	s.old.run(`consume orders -o :end -f %v\n`).want(t, 0, numbered(0, 3))
}

// Failback needs the permissions listed in the guide. Each missing permission is reported before any topic is
// closed.
func TestMirror_MoveBackNeedsItsRights(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create orders -p 1").want(t, 0)
	s.new.mirror("create old --topics orders -y").want(t, 0)
	s.new.mirror("promote old --idle 0s -y").want(t, 0)
	s.new.produce("orders", numbered(0, 3)).want(t, 0)
	s.new.run("consume orders -g billing -o start -n 2").want(t, 0)
	for _, p := range []cliCluster{s.old, s.new} {
		p.operate("acl grant admin root -y").want(t, 0)
		p.operate("cluster config set security.mode=enforce -y").want(t, 0)
	}
	back := "mirror move-back old -y --source-brokers " + s.old.Addresses[0]
	s.new.operate(back).want(t, 1, "the broker's secret may not", "Log in")
	s.new.operate("acl create ANONYMOUS --allow alter,describe --cluster").want(t, 0)
	s.new.operate("acl create ANONYMOUS --allow describe --topic orders").want(t, 0)
	s.old.operate("acl create ANONYMOUS --allow describe --cluster").want(t, 0)
	for _, step := range []struct {
		at          cliCluster
		says, right string
	}{
		{s.old, "orders: describe topic orders", "read --topic orders"},
		{s.old, "orders: the login at the source lacks READ or WRITE", "write --topic orders"},
		{s.old, "DESCRIBE_CONFIGS", "describe-configs --topic orders"},
		{s.new, "billing", "describe --group *"},
		{s.new, "orders-0: read orders-0 here", "read --topic orders"},
		{s.old, "group billing: the login at the source lacks READ", "read --group billing"},
	} {
		s.new.run(back).want(t, 1, step.says, "No topic was closed")
		step.at.operate("acl create ANONYMOUS --allow "+step.right).want(t, 0)
	}
	s.new.run(back).want(t, 0, "the 3 records written here, and the offsets of 1 group")
}

func TestMirror_MoveBackNamesWhatWillDiffer(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create orders retired -p 1").want(t, 0)
	s.old.produce("orders", numbered(0, 5)).want(t, 0)
	s.old.run("group seek billing --topic orders --to end --yes").want(t, 0)
	s.old.operate("acl create gone --allow read --topic orders").want(t, 0)
	s.new.mirror("create old --topics .* -y").want(t, 0)
	s.new.mirror("promote old --idle 0s -y").want(t, 0, "Failback ends when retention.ms (7d) removes")
	s.new.run("topic delete retired -y").want(t, 0)
	s.new.run("topic trim orders -o 2 -y").want(t, 0)
	s.new.run("topic create refunds -p 1").want(t, 0)
	s.new.run("group seek audit --topic refunds --to end --yes").want(t, 0)
	s.new.run("topic alter orders --set max.message.bytes=2000000").want(t, 0)
	s.new.run("topic add-partitions orders -n 1").want(t, 0)
	s.new.run("group config set workers share.delivery.count.limit=3").want(t, 0)
	s.new.operate("acl create ann --allow read --topic refunds").want(t, 0)
	s.new.produce("orders -p 1", numbered(0, 15)).want(t, 0)

	s.new.mirror("move-back old -y --source-brokers "+s.old.Addresses[0]).want(t, 0, "stay here with their records: refunds",
		"still exist at the source: retired", "and stay here: audit", "max.message.bytes is 2000000 here and 1048588 at the source",
		"share.delivery.count.limit is 3 here and not set at the source", "User:ann", "User:gone",
		"old records that were deleted here: orders-0")
	s.old.run("group seek billing --shift 0 --export").want(t, 0, "orders,1,0")
}
