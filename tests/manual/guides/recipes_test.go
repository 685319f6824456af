//go:build rig

package guides_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
)

func TestRecipes(t *testing.T) {
	if _, err := exec.LookPath("jq"); err != nil {
		rig.Missing(t, "jq", "install Debian's package jq")
	}
	s := besideThreeBrokers(t)
	s.Varying = regexp.MustCompile(`\d{4}-\d\d-\d\d[ T][\d:.]+|holdfast-[0-9a-f-]{36}`)
	s.Type(t, "recipes.md before #run-kafka-connect")
}

// TestRecipeForContainers runs the page's `holdfast dev` command, and asks each listener which address it advertises.
// The test needs no container engine, and connects only to 127.0.0.1.
func TestRecipeForContainers(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(rig.Root(), "docs", "guide", "recipes.md"))
	if err != nil {
		t.Fatal(err)
	}
	hostPort, containerPort := rig.FreePort(t), rig.FreePort(t)
	page := strings.NewReplacer(":9092", fmt.Sprint(":", hostPort), ":29092", fmt.Sprint(":", containerPort)).Replace(string(text))
	recipe := regexp.MustCompile("(?s)```sh\nholdfast (dev .*?)```.*?```text\n(.*?)```.*?in containers use `(.*?)`.*?still use `(.*?)`").
		FindStringSubmatch(page)
	if recipe == nil {
		t.Fatal("the page lacks the command, its output or the addresses for clients")
	}
	command, output, forContainers, forHost := recipe[1], recipe[2], recipe[3], recipe[4]

	// The added flags keep the broker off the fixed ports of the admin listener and the schema registry.
	args := append(strings.Fields(strings.ReplaceAll(command, "\\\n", "")), "--admin-listen", "none", "--set", "schema.registry.listen=")
	dir := t.TempDir()
	dev, err := rig.Start(rig.Command{
		Path: rig.Binary(t), Args: args, Dir: dir, Env: []string{"HOME=" + dir}, Log: filepath.Join(dir, "log"),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dev.Kill)
	awaitOutput(t, dev, output)

	for port, want := range map[int]string{hostPort: forHost, containerPort: forContainers} {
		seed := rig.NewClient(t, fmt.Sprint("127.0.0.1:", port)).SeedBrokers()[0]
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), seed)
		if err != nil {
			t.Fatal(err)
		}
		if all := metadata.Brokers; len(all) != 1 || fmt.Sprint(all[0].Host, ":", all[0].Port) != want {
			t.Errorf("port %d advertises %+v, and the page says %s", port, all, want)
		}
	}
}

func awaitOutput(t *testing.T, p *rig.Process, want string) {
	const enough = 1 << 16
	ticks, timeout := time.Tick(50*time.Millisecond), time.After(time.Minute)
	for !strings.Contains(p.Tail(enough), want) {
		select {
		case <-ticks:
		case <-p.Done():
			t.Fatalf("the process has ended:\n%s", p.Tail(enough))
		case <-timeout:
			t.Fatalf("the process has not printed %q:\n%s", want, p.Tail(enough))
		}
	}
}
