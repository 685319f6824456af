package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/locks"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/migration"
	"holdfast/internal/cluster/rescue"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
)

const clusterRecoverLong = `If a majority of the controllers can still come back with their disks, wait for them: then nothing
is lost. Otherwise choose the surviving data directory whose broker was connected last, stop that
broker, and run this command on its machine. It shows what can be recovered and what may be missing,
and changes nothing until you confirm. First it asks every broker that the directory knows and those
of --bootstrap, and refuses while a majority of the controllers runs.

The cluster keeps its id, topics, groups and settings. The other brokers are excluded: one that
is still running stops as soon as it learns of the recovery, even if it is healthy, and one that
returns with its old directory is refused. With an empty directory it can join. If other
directories survive, too, name their brokers with --survivors, and add them with --join
afterwards, so that their records are used.

Where this broker was in sync, transactions end as they would have. Elsewhere, those whose end is
unknown are in doubt afterwards: the plan names them, and "holdfast txn resolve" ends them. If the
others went on after this broker had stopped or was cut off, it cannot know. On a terminal the
command asks, and "I do not know" counts as yes. In a script, or with --yes, say so with --stale.

To read a backup or rehearse a restore, use --as-copy. The directory then becomes a cluster of
its own, with a new id and without the addresses of the original, and deletes nothing by itself.

From then on, every server of the cluster needs this version or a newer one.`

type recoverOptions struct {
	survivors string
	remake    bool
	join      string
	asCopy    bool
	stale     bool
	staleSaid bool // the flag was given, perhaps as --stale=false
	bootstrap string
	secret    string // file
	yes       bool
	dryRun    bool
}

func (a *app) clusterRecoverCommand() *cobra.Command {
	var o recoverOptions
	cmd := &cobra.Command{Use: "recover DIR", Short: "Recover the cluster from a surviving data directory after most controllers are lost", Long: clusterRecoverLong,
		Args: command.ArgRange(1, 1),
		Example: "  holdfast cluster recover /var/lib/holdfast --dry-run           show what can be recovered, and what may be missing\n" +
			"  holdfast cluster recover /var/lib/holdfast --survivors 4,5     brokers 4 and 5 still have their disks\n" +
			"  holdfast cluster recover /var/lib/holdfast --join 1-0123456789ab   afterwards, on brokers 4 and 5\n" +
			"  holdfast cluster recover /tmp/restored --as-copy               a backup becomes a cluster of its own",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if err := locks.UnixOnly("a broker's data directory"); err != nil {
				return err
			}
			if o.join != "" && (o.remake || o.survivors != "") {
				return failure.Usagef("--join adds this directory to a cluster that was already recovered: use --survivors and --remake-lost only with the first directory")
			}
			o.staleSaid = cmd.Flags().Changed("stale")
			return a.recoverCluster(cmd.Context(), args[0], o)
		})}
	f := cmd.Flags()
	f.StringVar(&o.survivors, "survivors", "", "ids of other brokers whose data directories survive and will be added afterwards")
	f.BoolVar(&o.remake, "remake-lost", false, "recreate, empty, the partitions that have no surviving copy")
	f.StringVar(&o.join, "join", "", "add this directory, with its records, to the cluster that was recovered from another one")
	f.BoolVar(&o.asCopy, "as-copy", false, "make a separate cluster that cannot disturb the original, with deletion paused")
	f.BoolVar(&o.stale, "stale", false, "the cluster went on without this directory: unfinished transactions are in doubt")
	f.StringVar(&o.bootstrap, "bootstrap", "", "the broker's setting bootstrap: more addresses to ask (HOLDFAST_BOOTSTRAP)")
	f.StringVar(&o.secret, "broker-secret-file", "",
		"file with the brokers' secret, to ask those that still run (HOLDFAST_BROKER_SECRET_FILE)")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the plan and change nothing")
	a.OutputFlag(cmd)
	return cmd
}

func (a *app) recoverCluster(ctx context.Context, dir string, o recoverOptions) error {
	whole, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if held := locks.HeldIn(whole); held != "" {
		return failure.WithFix(fmt.Errorf("recover: %s is in use by %s", whole, locks.HolderText(held)), "Stop that broker first (Ctrl-C or SIGTERM).")
	}
	ground := env.NewReal()
	ground.Clock = a.Streams.Clock
	d, err := rescue.Open(rescue.Options{Env: ground, Dir: filepath.ToSlash(whole), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	defer d.Close()
	if o.join != "" {
		return a.joinRecovered(d, whole, o)
	}
	if o.asCopy {
		if err := d.AsCopy(); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
	}
	if o.stale {
		d.AsStale()
	}
	return a.foundAnew(ctx, d, whole, o)
}

// copyPrefix marks the founding of a copy in --join: a forgotten flag must not leave a directory in the original's cluster.
const copyPrefix = "copy-"

// askOthers refuses a recovery while the cluster works, and returns who runs and who did not answer.
func (a *app) askOthers(ctx context.Context, d *rescue.Directory, o recoverOptions) (found brokersFound, err error) {
	if d.IsCopy() || d.Identity().Recovering != "" { // it excludes nobody; there is no way back
		return found, nil
	}
	secrets, err := a.BrokerSecrets(ops.ClientConfig{SecretFile: o.secret})
	if err != nil && o.secret != "" { // otherwise only a broker that runs needs one, and Needless says so
		return found, fmt.Errorf("recover: %w", err)
	}
	bootstrap, err := a.bootstrapOf(o)
	if err != nil {
		return found, err
	}
	answers := d.Ask(ctx, slices.DeleteFunc(secrets, auth.Secret.IsZero), bootstrap...)
	if err := errors.Join(context.Cause(ctx), survivor.CheckClusterDown(answers, len(d.Remains().Voters))); err != nil {
		return found, fmt.Errorf("recover: nothing was changed: %w", err)
	}
	for _, x := range answers {
		switch {
		case slices.Contains(found.running, x.Broker):
		case x.State != survivor.Silent:
			found.silent = slices.DeleteFunc(found.silent, func(id kafka.BrokerID) bool { return id == x.Broker })
			found.running = append(found.running, x.Broker)
		case x.Broker != d.Identity().NodeID:
			found.silent = append(found.silent, x.Broker)
		}
	}
	return found, nil
}

// bootstrapOf reads the addresses from the flag, or from the environment as a broker does.
func (a *app) bootstrapOf(o recoverOptions) ([]string, error) {
	get := a.Streams.Getenv
	text := cmp.Or(o.bootstrap, get("HOLDFAST_BOOTSTRAP"), get("KAFKA_CFG_BOOTSTRAP"), get("KAFKA_BOOTSTRAP"))
	addresses := strings.Fields(strings.ReplaceAll(text, ",", " "))
	for _, address := range addresses {
		if e, err := config.ParseEndpoint(address); err != nil || e.Wildcard() || e.Port == 0 {
			return nil, failure.Usagef("bootstrap %s: expected HOST:PORT,HOST:PORT,...", display.Clean(text))
		}
	}
	return addresses, nil
}

// brokersFound are the brokers of the old metadata. Those that run are no majority.
type brokersFound struct{ running, silent []kafka.BrokerID }

// parseSurvivors reads a list of ids.
func parseSurvivors(text string) (ids []kafka.BrokerID, err error) {
	if text == "" {
		return nil, nil
	}
	for item := range strings.SplitSeq(text, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(item), 10, 32)
		if err != nil || id < 0 {
			return nil, failure.Usagef("--survivors %s: expected ids such as 4,5", display.Clean(text))
		}
		ids = append(ids, kafka.BrokerID(id))
	}
	return ids, nil
}

func (a *app) foundAnew(ctx context.Context, d *rescue.Directory, dir string, o recoverOptions) error {
	var plan *survivor.Plan
	if d.Remains() == nil || !d.IsDecided() {
		others, err := parseSurvivors(o.survivors)
		if err != nil {
			return err
		}
		if plan, err = d.Plan(others, o.remake); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
		found, err := a.askOthers(ctx, d, o)
		if err != nil {
			return err
		}
		if a.mustAskIfStale(d, o) && a.askIfStale(d) {
			d.AsStale()
			if plan, err = d.Plan(others, o.remake); err != nil {
				return fmt.Errorf("recover: %w", err)
			}
		}
		if err := a.printRecoveryPlan(d, plan, others, found, o); err != nil {
			return err
		}
	}
	notice := migrationNotice(d.Remains().Image)
	if o.dryRun {
		if notice != "" {
			a.Talk("%s", notice)
		}
		a.Talk("nothing was changed")
		return nil
	}
	if plan != nil {
		question := fmt.Sprintf("Exclude %s, and recover the cluster from %s?", brokersText(plan.Lost), dir)
		if d.IsCopy() {
			question = fmt.Sprintf("Make %s a cluster of its own? It can never rejoin the original.", dir)
		}
		if err := a.Confirm(o.yes, question); err != nil {
			return err
		}
	}
	if plan != nil && !o.yes { // brokers may have come back while the question stood
		if _, err := a.askOthers(ctx, d, o); err != nil {
			return err
		}
	}
	if err := d.Found(plan); err != nil {
		return failure.WithFix(fmt.Errorf("recover: %w", err), "Run the command again: it continues where it stopped.")
	}
	join := d.Founding().String()
	switch {
	case d.IsCopy():
		join = copyPrefix + join
		a.Talk("done. Start broker %d at addresses of its own, and without the original's brokers in --bootstrap.", d.Identity().NodeID)
		a.Talk("deletion is paused until `holdfast cluster config set --delete deletion.paused`")
	case notice != "":
		a.Talk("done.")
	default:
		a.Talk("done. Start broker %d as before; clients can come back as soon as it runs.", d.Identity().NodeID)
	}
	if notice != "" {
		a.Talk("%s", notice)
	}
	if o.survivors != "" {
		a.Talk("then add each of the other survivors, on its own machine:\n  %s",
			shell.Holdfast("cluster recover DIR").With("--join", join))
	}
	a.Talk("the old metadata is kept in %s", filepath.Join(dir, rescue.Kept(d.Founding())))
	return nil
}

// migrationNotice says how to start the survivors if their metadata must be migrated, and returns "" otherwise.
func migrationNotice(image *meta.Image) string {
	if !migration.IsNeeded(image) {
		return ""
	}
	return fmt.Sprintf("the metadata has feature level %d and needs a migration, so start each survivor with %s=true after the "+
		"recovery. They serve clients once all of them run; see docs/reference/upgrades.md", image.FeatureLevel(), config.MigrateKey)
}

// mustAskIfStale is false for a copy, whose original always counts as having gone on.
func (a *app) mustAskIfStale(d *rescue.Directory, o recoverOptions) bool {
	return a.Streams.InTTY && !o.yes && !o.dryRun && !o.staleSaid && !d.IsCopy()
}

// askIfStale takes every answer but no for yes. A wrong yes costs an operator some decisions, and a wrong no an acknowledged commit.
func (a *app) askIfStale(d *rescue.Directory) bool {
	var heard string
	if at := d.Remains().Heard; !at.IsZero() {
		heard = fmt.Sprintf("It was in contact with the others until at least %s UTC.\n", at.UTC().Format(time.DateTime))
	}
	answer := a.Prompt(fmt.Sprintf("Did the cluster go on without broker %d, after it had stopped, was cut off, or was backed up?\n"+
		"%sAnswer yes, no, or I do not know:", d.Identity().NodeID, heard))
	if answer == "no" || answer == "n" {
		return false
	}
	a.Talk("going on as with --stale: transactions that are unfinished here are in doubt")
	return true
}

func (a *app) joinRecovered(d *rescue.Directory, dir string, o recoverOptions) error {
	text, ofCopy := strings.CutPrefix(strings.TrimSpace(o.join), copyPrefix)
	founding, err := kafka.ParseFounding(text)
	if err != nil || founding == 0 {
		return failure.Usagef("--join %s: expected what `holdfast cluster recover` printed on the first survivor, such as 1-0123456789ab", display.Clean(o.join))
	}
	if o.asCopy && !ofCopy {
		return failure.Usagef("--join %s is no copy: with --as-copy, the first directory prints a value that begins with %s",
			display.Clean(o.join), copyPrefix)
	}
	if ofCopy {
		if err := d.AsCopy(); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
	}
	a.Talk("broker %d joins founding %s of cluster %s. It keeps its records and takes the metadata of that cluster.",
		d.Identity().NodeID, founding, d.Cluster(founding))
	if o.dryRun {
		a.Talk("nothing was changed")
		return nil
	}
	if err := a.Confirm(o.yes, fmt.Sprintf("Take %s there?", dir)); err != nil {
		return err
	}
	if err := d.Join(founding); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	a.Talk("done. Start broker %d with --bootstrap and the addresses of the others, the first survivor among them.", d.Identity().NodeID)
	return nil
}

// recoveryPlan is how a cluster goes on from one directory.
type recoveryPlan struct {
	Cluster  string `json:"cluster_id"`
	Broker   int32  `json:"broker"`
	Founding string `json:"founding"`
	// Heard is when the broker is known to have heard another one last; 0: unknown.
	Heard        int64                `json:"heard_ms"`
	Lost         []int32              `json:"lost_brokers"`
	Survivors    []int32              `json:"survivors"`
	Settings     []string             `json:"settings_removed"`
	Partitions   []plannedPartition   `json:"partitions"`
	Silent       []int32              `json:"silent_brokers"`
	Running      []int32              `json:"running_brokers"`
	CopyOf       string               `json:"copy_of,omitempty"` // the original's cluster id
	Transactions *plannedTransactions `json:"transactions,omitempty"`
}

type plannedPartition struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Fate      string  `json:"fate"` // whole, behind, waits, gone, remade
	Held      []int32 `json:"replicas_before"`
}

func (a *app) printRecoveryPlan(d *rescue.Directory, plan *survivor.Plan, others []kafka.BrokerID, found brokersFound,
	o recoverOptions) error {
	id := d.Identity()
	v := recoveryPlan{Cluster: d.Cluster(d.Founding()).String(), Broker: int32(id.NodeID), Founding: d.Founding().String(),
		Lost: plainIDs(plan.Lost), Survivors: plainIDs(others), Silent: plainIDs(found.silent), Running: plainIDs(found.running),
		Settings: append([]string{}, plan.Settings...), Partitions: []plannedPartition{}, Transactions: planTransactions(d, plan)}
	if d.IsCopy() {
		v.CopyOf = d.Remains().Image.ClusterID().String()
	}
	if heard := d.Remains().Heard; !heard.IsZero() {
		v.Heard = heard.UnixMilli()
	}
	for _, p := range plan.Partitions {
		v.Partitions = append(v.Partitions, plannedPartition{Topic: p.Topic, Partition: int32(p.Index), Fate: p.Fate.String(), Held: plainIDs(p.Held)})
	}
	return a.Print(command.Listing{Value: v, Text: func(wide bool) error {
		var b strings.Builder
		if o.yes && !o.dryRun {
			fmt.Fprintf(&b, "Recovering cluster %s from broker %d.\n\n", v.Cluster, v.Broker)
		} else {
			fmt.Fprintf(&b, "Cluster %s would be recovered from broker %d. Nothing has been changed yet.\n\n", v.Cluster, v.Broker)
		}
		if d.IsCopy() {
			fmt.Fprintf(&b, "%s\n", backupText(v.Heard, a.Streams.Clock.Now()))
			fmt.Fprintf(&b, "It is a copy of cluster %s, which is not touched. Left out: %s.\n", v.CopyOf, brokersText(plan.Lost))
		} else {
			fmt.Fprintf(&b, "%s\n", heardText(v.Heard, a.Streams.Clock.Now()))
			fmt.Fprintf(&b, "Excluded: %s. If one of these disks may come back, wait for it.\n", brokersText(plan.Lost))
		}
		if len(found.running) > 0 {
			fmt.Fprintf(&b, "Still running, without a leader: %s. A broker that is excluded stops, and may have newer records.\n",
				brokersText(found.running))
			fmt.Fprintln(&b, "Unless this directory is a backup, start its broker first: together they may be a majority.")
		}
		if len(found.silent) > 0 {
			fmt.Fprintf(&b, "No answer from %s. That proves nothing: make sure that they do not run elsewhere, or behind a firewall.\n",
				brokersText(found.silent))
			fmt.Fprintln(&b, "Brokers that have joined since this one left are asked only if --bootstrap names them.")
		}
		for _, s := range v.Settings {
			fmt.Fprintf(&b, "Removed, because it refers to them: %s\n", display.Clean(s))
		}
		for _, f := range fates {
			if d.IsCopy() && f.fate == survivor.Behind {
				f.one, f.many = "continues "+behindInCopy, "continue "+behindInCopy
			}
			if n := plan.Count(f.fate); n > 0 {
				heading := units.PluralAs(n, "partition "+f.one, "partitions "+f.many)
				fmt.Fprintf(&b, "\n%s\n%s", heading, partitionLines(plan, f.fate, wide || f.always))
			}
		}
		if slices.ContainsFunc(plan.Partitions, holdsOffsets) {
			fmt.Fprintf(&b, "\n%s\n", healthcheck.OffsetsLossNotice)
		}
		if slices.ContainsFunc(plan.Partitions, holdsSchemas) {
			fmt.Fprintf(&b, "\n%s\n", healthcheck.SchemasLossNotice)
		}
		if !d.IsCopy() && len(plan.Lost) > 0 && plan.HasTiers() {
			fmt.Fprintf(&b, "\n%s\n", tieredNotice)
		}
		fmt.Fprintf(&b, "\n%s\n", healthcheck.PositionsAfterLoss)
		b.WriteString(v.Transactions.text())
		fmt.Fprintln(&b)
		_, err := a.Streams.Out.Write([]byte(b.String()))
		return err
	}})
}

// holdsOffsets goes by no fate: also a copy that counts as in sync lacks what the others acknowledged without it.
func holdsOffsets(p survivor.Partition) bool { return p.Topic == kafka.OffsetsTopic }

func holdsSchemas(p survivor.Partition) bool { return p.Topic == kafka.SchemasTopic }

// fates are what a person reads of them, the good news first.
var fates = []struct {
	fate      survivor.Fate
	one, many string // what follows "1 partition" and "2 partitions"
	always    bool   // list the partitions
}{
	{survivor.Whole, "continues with every record that was acknowledged until then, as far as this broker knows.",
		"continue with every record that was acknowledged until then, as far as this broker knows.", false},
	{survivor.Waits, "has copies on other survivors, too. It continues once these have been added, from the most complete copy.",
		"have copies on other survivors, too. They continue once these have been added, from the most complete copy.", false},
	{survivor.Behind, "continues, but this copy was not in sync: acknowledged records are missing.",
		"continue, but this copy was not in sync: acknowledged records are missing.", true},
	{survivor.Gone, "has no copy on any survivor. It stays without a leader; --remake-lost recreates it, empty.",
		"have no copy on any survivor. They stay without a leader; --remake-lost recreates them, empty.", true},
	{survivor.Remade, "has no copy on any survivor, and is recreated, empty. Its records are lost.",
		"have no copy on any survivor, and are recreated, empty. Their records are lost.", true},
}

// behindInCopy is the text of survivor.Behind for a backup. The metadata does not tell a stop from a replica that lagged.
const behindInCopy = "with what was acknowledged until this broker left the ISR: when it was stopped, or earlier if it lagged."

const tieredNotice = "Tiered partitions continue with the store's records, which are not compared with this directory. If excluded\n" +
	"brokers have run on a snapshot, their uploads can replace this broker's records, so copy the directory first."

// listedMost is how many partitions are named without -O wide.
const listedMost = 20

func partitionLines(plan *survivor.Plan, fate survivor.Fate, list bool) string {
	if !list {
		return ""
	}
	var b strings.Builder
	left := plan.Count(fate)
	for n, p := range slices.DeleteFunc(slices.Clone(plan.Partitions), func(p survivor.Partition) bool { return p.Fate != fate }) {
		if n == listedMost && left > listedMost {
			fmt.Fprintf(&b, "  and %d more; -O json lists all\n", left-listedMost)
			break
		}
		fmt.Fprintf(&b, "  %s-%d\n", display.Clean(p.Topic), p.Index)
	}
	return b.String()
}

// backupText says how new a copy is. A broker that was alone has heard nobody.
func backupText(heard int64, now time.Time) string {
	const has = "Where this broker was in sync, the copy has what was acknowledged until "
	if heard == 0 {
		return has + "the backup was taken."
	}
	at := time.UnixMilli(heard)
	return fmt.Sprintf("%sat least %s UTC, %s ago.", has, at.UTC().Format(time.DateTime), units.Duration(now.Sub(at).Round(time.Second)))
}

func heardText(heard int64, now time.Time) string {
	if heard == 0 {
		return "It is not known when this broker was last in contact with the others: records that they acknowledged without it are missing."
	}
	at := time.UnixMilli(heard)
	return fmt.Sprintf("This broker was in contact with the others until at least %s UTC, %s ago.\nRecords that were acknowledged later may be missing, even where it counted as in sync.",
		at.UTC().Format("2006-01-02 15:04:05"), units.Duration(now.Sub(at).Round(time.Second)))
}

func plainIDs(list []kafka.BrokerID) []int32 {
	out := make([]int32, len(list))
	for i, id := range list {
		out[i] = int32(id)
	}
	return out
}

func brokersText(list []kafka.BrokerID) string {
	switch len(list) {
	case 0:
		return "no broker"
	case 1:
		return fmt.Sprintf("broker %d", list[0])
	}
	return "brokers " + display.Joined(plainIDs(list), " and ")
}
