package web

import (
	"fmt"
	"html/template"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// Funcs returns the functions available to every template. Their numeric arguments may be of any numeric type.
func Funcs() template.FuncMap {
	return template.FuncMap{
		"count":    func(n any) string { return Count(toInt64(n)) },
		"bytes":    func(n any) string { return units.Size(toInt64(n)) },
		"plural":   func(n any, noun string) string { return Count(toInt64(n)) + " " + units.Noun(toInt64(n), noun) },
		"percent":  func(part, all any) float64 { return percent(toFloat64(part), toFloat64(all)) },
		"text":     func(name any) string { return shell.Visible(fmt.Sprint(name)) },
		"sentence": Sentence,
		"prose":    prose,
		"advice":   advice,
		"command":  func(line any) string { return shell.Lines(fmt.Sprint(line)) },
		"duration": units.Duration,
		"when":     when,
		"bar":      bar,
		"icon":     icon,
	}
}

// toInt64 converts any number, or a pointer to one, to int64. It panics for other values, which the template engine
// reports as an error.
func toInt64(n any) int64 {
	return reflect.Indirect(reflect.ValueOf(n)).Convert(reflect.TypeFor[int64]()).Int()
}

func toFloat64(n any) float64 {
	return reflect.Indirect(reflect.ValueOf(n)).Convert(reflect.TypeFor[float64]()).Float()
}

func percent(part, all float64) float64 {
	if all <= 0 {
		return 0
	}
	return float64(int(min(max(part/all, 0), 1)*1000)) / 10
}

// Count formats a number with thousands separators, such as "1,234,567".
func Count(n int64) string {
	text := strconv.FormatInt(n, 10)
	for at := len(text) - 3; at > 0 && text[at-1] != '-'; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

// Sentence formats a message as a sentence: it capitalises the first word, adds a full stop, and escapes invisible
// characters.
func Sentence(text string) string {
	text = strings.TrimSpace(shell.Lines(text))
	if text == "" {
		return ""
	}
	// A first word that looks like a setting or a name keeps its case.
	if word, _, _ := strings.Cut(text, " "); !strings.ContainsAny(word, "._=-") {
		first, size := utf8.DecodeRuneInString(text)
		text = string(unicode.ToUpper(first)) + text[size:]
	}
	if strings.ContainsAny(text[len(text)-1:], ".?:") {
		return text
	}
	return text + "."
}

// prose formats text like Sentence and returns HTML, in which text between backquotes becomes a code element.
func prose(text string) template.HTML {
	parts := strings.Split(Sentence(text), "`")
	var out strings.Builder
	for i, part := range parts {
		part = template.HTMLEscapeString(part)
		switch {
		case i%2 == 0:
			out.WriteString(part)
		case i == len(parts)-1:
			out.WriteString("`" + part)
		default:
			out.WriteString("<code>" + part + "</code>")
		}
	}
	return template.HTML(out.String())
}

var quotedCommand = regexp.MustCompile("`(holdfast [^`]*)`")

// advice returns a message as HTML, in which each command between backquotes becomes a code element. Unlike prose, it
// changes nothing else.
func advice(text any) template.HTML {
	return template.HTML(quotedCommand.ReplaceAllString(template.HTMLEscapeString(fmt.Sprint(text)), "<code>$1</code>"))
}

// when formats a time as an HTML time element in UTC. The page's script converts it to the browser's time zone.
func when(t time.Time) template.HTML {
	if t.IsZero() {
		return "–"
	}
	t = t.UTC()
	return template.HTML(`<time datetime="` + t.Format("2006-01-02T15:04:05.000Z") + `">` + t.Format(time.DateTime) + ` UTC</time>`)
}

// bar returns an SVG bar that is `filled` percent full. It uses attributes because the Content-Security-Policy
// forbids inline styles.
func bar(filled any, tone string) template.HTML {
	const shape = `<svg class="bar" role="img" aria-label="%.0f%%"><rect class="fill-track" width="100%%" height="100%%"/>` +
		`<rect class="fill-%s" width="%.1f%%" height="100%%"/></svg>`
	width := percent(toFloat64(filled), 100)
	return template.HTML(fmt.Sprintf(shape, width, template.HTMLEscapeString(tone), width))
}

// icons maps icon names to SVG paths on a 24 by 24 grid.
var icons = map[string]string{
	"check":        "M5 12.5l4.5 4.5L19 7.5",
	"alert":        "M12 4L2.5 20h19zM12 10v4.5M12 17.2v.1",
	"info":         "M12 3a9 9 0 100 18 9 9 0 000-18zM12 11v5.5M12 7.7v.1",
	"search":       "M10.5 4a6.5 6.5 0 100 13 6.5 6.5 0 000-13zM15.5 15.5L20 20",
	"plus":         "M12 5v14M5 12h14",
	"x":            "M6 6l12 12M18 6L6 18",
	"lock":         "M5 11h14v9H5zM8 11V8a4 4 0 018 0v3",
	"theme":        "M12 4a8 8 0 100 16 8 8 0 000-16zM12 4v16M12 8l6 0M12 12h8M12 16h6",
	"overview":     "M3 12h4l3-7 4 14 3-7h4",
	"topics":       "M4 6h16M4 12h16M4 18h10",
	"producers":    "M3 12h11M10 8l4 4-4 4M15 5h5v14h-5",
	"schemas":      "M9 4H7v6l-3 2 3 2v6h2M15 4h2v6l3 2-3 2v6h-2",
	"groups":       "M5 10a2 2 0 100 4 2 2 0 000-4zM7 12h5M12 6v12M12 6h8M12 12h8M12 18h8",
	"transactions": "M4 8h15l-4-4M20 16H5l4 4",
	"brokers":      "M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.1M8 16.5h.1",
	"moves":        "M3 5h6v6H3zM15 13h6v6h-6zM6 11v5h6M10 14l2 2-2 2",
	"backups":      "M3 4h18v5H3zM5 9v11h14V9M10 13h4",
	"mirrors":      "M3 6h6v12H3zM15 6h6v12h-6zM12 3v3M12 10v4M12 18v3",
	"users":        "M12 4a4 4 0 100 8 4 4 0 000-8zM4.5 20c1-6.5 14-6.5 15 0",
}

func icon(name string) template.HTML {
	return template.HTML(`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="` + icons[name] + `"/></svg>`)
}
