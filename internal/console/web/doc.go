// Package web is what every page of Holdfast has in common, in the console and in the lab: the guard against other
// sites, the stylesheet and scripts, and how numbers and names are written. It knows nothing of brokers.
//
// The scripts give behaviour to attributes, so that pages have no script and no style of their own:
//
//	data-every       on body: the page is fetched again after so many milliseconds, while it is visible
//	data-live        with an id: the element takes the new content
//	data-filter      on a form: the same, as the user types
//	data-stream      the URL of server-sent events that fill elements; data-stop ends them, data-keep bounds an element
//	data-resume      within a stream: the URL that goes on from here. The stream then rests while its tab is hidden
//	data-plot        the id of a live element whose data-points it draws
//	data-copy        a button that copies this text; data-copy-link copies the URL of this path
//	data-must-equal  an input that has to hold this text before its form can be sent
package web
