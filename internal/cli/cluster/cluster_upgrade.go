package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/healthcheck"
)

const clusterUpgradeLong = `Finalising lets the cluster use features that need the new version on every broker.

Run it when every broker runs the new version and works well. Until then, each broker can go
back to the previous version. Afterwards it cannot: older versions cannot read what the new one
writes, and are refused. "holdfast upgrade-check" says whether there is anything to finalise.

Apache Kafka's kafka-features.sh does the same: upgrade --feature holdfast.version=LEVEL.`

func (a *app) clusterUpgradeCommand() *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{Use: "upgrade", Short: "Finalise an upgrade, after which no broker can go back to the older version",
		Long: clusterUpgradeLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster upgrade --dry-run     show what would change\n  holdfast cluster upgrade --yes",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.finalizeUpgrade(ctx, adm, yes, dryRun) })
		})}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "say what would change, and whether it can; change nothing")
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) finalizeUpgrade(ctx context.Context, adm *kadm.Client, yes, dryRun bool) error {
	l, err := a.featureLevels(ctx, adm)
	switch {
	case err != nil:
		return err
	case l.finalized == 0:
		return fmt.Errorf("the brokers at %s tell no feature level: this command is for clusters of Holdfast", a.Target)
	case l.isBelowMinimum():
		return a.belowMinimum(l, command.ExitFailed)
	case !l.isPending():
		a.Talk("nothing to finalise: the cluster uses feature level %d, the newest that its brokers know", l.finalized)
		return nil
	}
	refusal, err := a.checkFinalize(ctx, l)
	if err == nil {
		err = refusal
	}
	if err != nil {
		return err
	}
	a.Talk("The cluster uses feature level %d. %s", l.finalized, newFeaturesText(l.finalized, l.newest))
	if dryRun {
		a.Talk("nothing was changed")
		return nil
	}
	if err := a.Confirm(yes, fmt.Sprintf("After this no broker of %s can go back to a version that does not know level %d.", a.Target,
		l.newest)); err != nil {
		return err
	}
	refusal, err = a.finalizeLevel(ctx, l.newest, false)
	if err == nil {
		err = refusal
	}
	if err != nil {
		return err
	}
	a.Talk("finalised: the cluster uses feature level %d", l.newest)
	return nil
}

// featuresBetween lists the features of the feature levels above `from`, up to and including `to`.
func featuresBetween(from, to int) []string {
	all := []string{}
	for level := from + 1; level <= to; level++ {
		all = append(all, healthcheck.LevelFeatures(level)...)
	}
	return all
}

func newFeaturesText(from, to int) string {
	all := featuresBetween(from, to)
	if len(all) == 0 {
		return fmt.Sprintf("The release notes of the brokers' version say what level %d brings.", to)
	}
	text := fmt.Sprintf("Level %d brings:", to)
	for _, line := range all {
		text += "\n  - " + line
	}
	return text
}
