package dropadvice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/drop"
)

const (
	topicsShown  = 10
	clientsShown = 3
)

// MissingTopic is the warning about one topic that does not exist and that clients keep asking for.
type MissingTopic struct {
	What string // Names the clients and the topic.
	Why  string
	// CreateCommand makes the topic exist. It undeletes the topic if IsKept, because a new topic would block that.
	CreateCommand string
	IsKept        bool
	// Reset replaces CreateCommand for an internal topic of Kafka Streams, because only the application knows its partitions
	// and settings. It is a sentence without its final period.
	Reset string
	// Retired says how to end the warning if the topic is not needed, as a sentence without its final period.
	Retired string
	// Alternative is the other fix, as a sentence without its final period. It is empty if no client asks the brokers to
	// create the topic, or if the ACLs refuse all those clients.
	Alternative string
	// Denial says that the ACLs refuse a client too, in sentences without the final period. It is empty if they refuse none.
	Denial string
}

// FurtherAdvice returns the advice that follows the two usual fixes, as sentences without their final periods.
func (m MissingTopic) FurtherAdvice() []string {
	return slices.DeleteFunc([]string{m.Denial, m.Alternative, m.Retired}, func(s string) bool { return s == "" })
}

// MissingTopics returns the warnings about the topics that have been missing longest, and the number of further topics.
func MissingTopics(all []drop.MissingTopic) (warnings []MissingTopic, more int) {
	var names []string
	byTopic := map[string][]drop.MissingTopic{}
	for _, m := range slices.SortedStableFunc(slices.Values(all), func(x, y drop.MissingTopic) int { return x.First.Compare(y.First) }) {
		if byTopic[m.Topic] == nil {
			names = append(names, m.Topic)
		}
		byTopic[m.Topic] = append(byTopic[m.Topic], m)
	}
	asksForKept := slices.ContainsFunc(all, func(m drop.MissingTopic) bool { return !m.DeletedAt.IsZero() })
	for _, name := range names[:min(len(names), topicsShown)] {
		w := explainMissing(name, byTopic[name])
		if asksForKept { // Creating topics on demand would also create that one, and so block its undeletion.
			w.Alternative = ""
		}
		warnings = append(warnings, w)
	}
	return warnings, len(names) - len(warnings)
}

// explainMissing words the warning about one topic. The first of the clients has been asking longest.
func explainMissing(topic string, clients []drop.MissingTopic) MissingTopic {
	var who []string
	for _, c := range clients[:min(len(clients), clientsShown)] {
		who = append(who, describeClient(c.Writer, c.Host))
	}
	subject, verb := strings.Join(who, ", "), " keeps"
	if len(clients) > 1 {
		verb = " keep"
	}
	if more := len(clients) - len(who); more > 0 {
		subject += fmt.Sprintf(" and %d more", more)
	}
	w := MissingTopic{What: subject + verb + " asking for topic " + shell.Visible(topic) + ", which does not exist",
		Why: "requests for the topic have failed since " + clients[0].First.UTC().Format(time.RFC3339) +
			"; a producer cannot write to the topic, and a consumer gets no records",
		CreateCommand: shell.Holdfast("topic create", topic).String()}
	if at := slices.IndexFunc(clients, func(c drop.MissingTopic) bool { return !c.DeletedAt.IsZero() }); at >= 0 {
		w.What = fmt.Sprintf("%s asking for topic %s, which was deleted at %s and is kept until %s", subject+verb, shell.Visible(topic),
			clients[at].DeletedAt.UTC().Format(time.RFC3339), clients[at].KeptUntil.UTC().Format(time.RFC3339))
		w.CreateCommand, w.IsKept = shell.Holdfast("topic undelete", topic).String(), true
		return w
	}
	w.Retired = "If the topic is no longer needed, `" + shell.Holdfast("producer accept").With("--topic", topic).String() +
		"` ends this warning"
	if slices.ContainsFunc(clients, func(c drop.MissingTopic) bool { return c.IsStreamsInternal() }) {
		w.CreateCommand = ""
		w.Reset = "Kafka Streams must create this internal topic itself. If it was deleted, stop all instances, and run " +
			"kafka-streams-application-reset.sh with --input-topics; otherwise see the application's log"
	} else if slices.ContainsFunc(clients, func(c drop.MissingTopic) bool { return c.ExpectsCreation && !c.IsDenied }) {
		w.Alternative = "To create topics on demand, as Kafka does by default, run " +
			"`holdfast cluster config set auto.create.topics.enable=true`; if ACLs are enforced, the user also needs the CREATE permission"
	}
	if at := slices.IndexFunc(clients, func(c drop.MissingTopic) bool { return c.IsDenied }); at >= 0 {
		w.Denial = "The ACLs refuse requests for this name, so the client sees TOPIC_AUTHORIZATION_FAILED. " +
			"If the name is right, the user also needs an ACL; for a producer, run `" + grantCommand(clients[at].Writer) + "`"
	}
	return w
}
