// Package web holds what all of Holdfast's web pages share, in the console and in the lab: protection against
// cross-site requests, the stylesheet and scripts, and template functions that format numbers and names. It does
// not depend on the broker.
//
// Pages contain no inline scripts or styles. The shared scripts attach behaviour to these HTML attributes:
//
//	data-every       on body: fetch the page again at this interval in milliseconds, while it is visible
//	data-live        on an element with an id: replace its content on each refresh
//	data-verdict     hide this element while the page is stale; a live element with the classes "notice ok" is hidden too
//	data-filter      on a form: refresh the live elements as the user types
//	data-stream      the URL of server-sent events that fill elements; data-stop ends the stream, data-keep limits an element's size
//	data-resume      within a stream: the URL that resumes from this point, which lets the stream pause while its tab is hidden
//	data-continue    on a link within a stream: the page that goes on from this point, whose URL this page takes if the stream fails
//	data-plot        the id of a live element whose data-points to draw as a chart; data-shade shades its gaps
//	data-copy        on a button: copy this text; data-copy-link copies the full URL of this path
//	data-copy-from   on a button: copy the text that this URL returns
//	data-must-equal  on an input: the form can be submitted only if the input has this text
//
// The Back button restores all fields of a form except those with autocomplete="off". That attribute therefore belongs on the
// form, and on no single field except one with data-must-equal or data-from-url.
package web
