package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/display"
)

// inKafkasWords rewords a Kafka error from the admin client with the broker's message or, if that is empty, the
// description of its error code.
func inKafkasWords(err error, message string) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return errorForCode(code.Code, &message)
	}
	return err
}

func (c *groupsCall) delete(ctx context.Context) error {
	names, err := c.chosen(ctx)
	if err != nil {
		return err
	}
	var deleted, failures []string
	for _, name := range names {
		err := c.retry(ctx, func(ctx context.Context) error {
			answer, err := c.adm.DeleteGroup(ctx, name)
			return inKafkasWords(cmp.Or(err, answer.Err), answer.ErrMessage)
		})
		if err != nil {
			failures = append(failures,
				display.Clean(fmt.Sprintf("* Group '%s' could not be deleted due to: %v", name, withException(err))))
		} else {
			deleted = append(deleted, "'"+display.Clean(name)+"'")
		}
	}
	if len(failures) == 0 {
		fmt.Fprintf(&c.out, "Deletion of requested consumer groups (%s) was successful.\n", strings.Join(deleted, ", "))
		return nil
	}
	fmt.Fprintf(&c.out, "\nError: Deletion of some consumer groups failed:\n%s\n", strings.Join(failures, "\n"))
	if len(deleted) > 0 {
		fmt.Fprintf(&c.out, "\nThese consumer groups were deleted successfully: %s\n", strings.Join(deleted, ", "))
	}
	return nil
}

func (c *groupsCall) deleteOffsets(ctx context.Context) error {
	partitions, err := c.namedPartitions(ctx)
	if err != nil {
		return err
	}
	var asked kadm.TopicsSet
	for _, p := range partitions {
		asked.Add(p.topic, p.index)
	}
	var answers kadm.DeleteOffsetsResponses
	err = c.retry(ctx, func(ctx context.Context) (err error) {
		answers, err = c.adm.DeleteOffsets(ctx, c.line.Value("group"), asked)
		return inKafkasWords(err, "")
	})
	if err != nil {
		return err
	}
	outcome := fmt.Sprintf("Request succeeded for deleting offsets from group %s.", display.Clean(c.line.Value("group")))
	t := table{headings: []heading{{"TOPIC", nameWidth}, {"PARTITION", 10}, {"STATUS", nameWidth}}}
	for _, p := range partitions {
		status := "Successful"
		if err := answers[p.topic][p.index]; err != nil {
			outcome, status = "\nError: Some offsets were not deleted.", fmt.Sprint("Error: ", inKafkasWords(err, ""))
		}
		t.add(p.topic, p.index, status)
	}
	fmt.Fprint(&c.out, outcome, "\n\n", &t)
	return nil
}
