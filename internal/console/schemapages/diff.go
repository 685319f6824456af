package schemapages

import "slices"

// change says whether a line of a diff was kept, added or removed. Its values are also CSS class names.
type change string

const (
	kept    change = "kept"
	added   change = "added"
	removed change = "removed"
	folded  change = "folded" // folded marks the placeholder for a run of unchanged lines.
)

type line struct {
	Change change
	Text   string
}

// cellsMax limits the size of the table used to compute a diff. Above the limit, all lines between the first and
// the last difference are shown as replaced.
const cellsMax = 2 << 20

// diff returns the lines of both texts in order, each marked as kept, added or removed.
func diff(old, now []string) []line {
	head, tail, most := 0, 0, min(len(old), len(now))
	for head < most && old[head] == now[head] {
		head++
	}
	for head+tail < most && old[len(old)-1-tail] == now[len(now)-1-tail] {
		tail++
	}
	return slices.Concat(marked(kept, now[:head]), align(old[head:len(old)-tail], now[head:len(now)-tail]),
		marked(kept, now[len(now)-tail:]))
}

func marked(c change, texts []string) []line {
	lines := make([]line, len(texts))
	for i, text := range texts {
		lines[i] = line{c, text}
	}
	return lines
}

// align diffs two texts by computing their longest common subsequence of lines.
func align(old, now []string) (lines []line) {
	width := len(now) + 1
	if len(old)+1 > cellsMax/width {
		return append(marked(removed, old), marked(added, now)...)
	}
	// common[i*width+j] is the length of the longest common subsequence of old[i:] and now[j:].
	common := make([]uint16, (len(old)+1)*width)
	for i := range slices.Backward(old) {
		for j := range slices.Backward(now) {
			at := i*width + j
			common[at] = max(common[at+width], common[at+1])
			if old[i] == now[j] {
				common[at] = common[at+width+1] + 1
			}
		}
	}
	i, j := 0, 0
	for i < len(old) && j < len(now) {
		switch at := i*width + j; {
		case old[i] == now[j]:
			lines, i, j = append(lines, line{kept, now[j]}), i+1, j+1
		case common[at+width] >= common[at+1]:
			lines, i = append(lines, line{removed, old[i]}), i+1
		default:
			lines, j = append(lines, line{added, now[j]}), j+1
		}
	}
	return slices.Concat(lines, marked(removed, old[i:]), marked(added, now[j:]))
}

// fold reduces a diff to its changed lines and four lines of context around them. It returns nil if nothing
// changed.
func fold(all []line) (lines []line) {
	const around = 4
	isChange := func(l line) bool { return l.Change != kept }
	if !slices.ContainsFunc(all, isChange) {
		return nil
	}
	for i, l := range all {
		if slices.ContainsFunc(all[max(0, i-around):min(len(all), i+around+1)], isChange) {
			lines = append(lines, l)
		} else if len(lines) == 0 || lines[len(lines)-1].Change != folded {
			lines = append(lines, line{folded, "…"})
		}
	}
	return lines
}
