package topicpages

import (
	"embed"
	"html/template"

	"holdfast/internal/console"
	"holdfast/internal/security/access"
)

var (
	//go:embed *.html
	templates embed.FS
	//go:embed lanes.css
	style string
)

// Pages returns the page set for topics and brokers.
func Pages() console.PageSet {
	return console.PageSet{
		Templates: templates,
		Funcs:     template.FuncMap{"toneOf": toneOf},
		Style:     style,
		Nav:       []console.Link{{Title: "Topics", URL: "/topics"}, {Title: "Brokers", URL: "/brokers"}},
		TopicTabs: []console.Link{{Title: "Partitions", URL: "/partitions"}, {Title: "Traffic", URL: "/traffic"},
			{Title: "Settings", URL: "/settings", If: console.AllowedOnTopic(access.DescribeConfigs)},
			{Title: "Compaction", URL: "/compaction", If: hasCompactionTab}},
		Routes: map[string]func(*console.Request) error{
			"GET /topics":                        showList,
			"GET /topics/{topic}":                openTopic,
			"GET /topics/{topic}/partitions":     showTopic,
			"GET /topics/{topic}/traffic":        showTraffic,
			"GET /topics/{topic}/partitions/{n}": showPartition,
			"GET /topics/{topic}/settings":       console.NamingPermission(access.DescribeConfigs, showTopicSettings),
			"GET /topics/{topic}/compaction":     showCompaction,
			"GET /brokers":                       showBrokers,
			"GET /brokers/{id}":                  showBroker,
			"GET /brokers/{id}/settings":         showBrokerSettings,
		},
	}
}
