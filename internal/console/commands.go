package console

import (
	"html"
	"html/template"
	"regexp"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/ops/suggested"
)

// commandElement matches the start tag and the text of a code or pre element without attributes. Such an element holds the
// console's own words. Users' text is escaped, and so cannot form such a tag.
var commandElement = regexp.MustCompile(`<(?:code|pre)>[^<]*`)

// withBrokers adds "-b address" to the client commands of a rendered template. Without it, a pasted command would go to the
// cluster of the user's profile. An element that shows a user's text must have a class, which exempts it.
func withBrokers(page, address string) string {
	return commandElement.ReplaceAllStringFunc(page, func(element string) string {
		tag, text, _ := strings.Cut(element, ">")
		return tag + ">" + template.HTMLEscapeString(suggested.WithBrokers(html.UnescapeString(text), address))
	})
}

// clientAddress returns the address that the console's commands name. That is this broker's first listener apart from the
// inter-broker one, which clients often cannot reach, or else `interBroker`. It is a single address, because a command keeps
// the login of the user's profile only if it knows that every address of -b belongs to the profile's cluster.
func clientAddress(c *config.Broker, interBroker string) string {
	for _, l := range c.Listeners {
		if l.Name != c.InterBrokerListener && l.Advertised.Port != 0 {
			return l.Advertised.String()
		}
	}
	return interBroker
}
