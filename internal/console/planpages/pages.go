package planpages

import (
	"embed"
	"html/template"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
)

//go:embed *.html
var templates embed.FS

// Pages returns the page set with the dialogs that change topics and groups.
func Pages() console.PageSet {
	set := console.PageSet{Templates: templates, Funcs: template.FuncMap{"asFields": flagsAsFields.Replace}}
	return dialog.AddTo(set, map[string]dialog.Opener{
		"/change/create-topic":   createTopic,
		"/change/topic-settings": changeSetting,
		"/change/add-partitions": addPartitions,
		"/change/empty-topic":    emptyTopic,
		"/change/delete-topic":   deleteTopic,
		"/change/undelete-topic": undeleteTopic,
		"/change/move-group":     resetOffsets,
		"/change/delete-group":   deleteGroup,
		"/change/resend-letters": resendDeadLetters,
	})
}
