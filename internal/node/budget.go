package node

// budget returns `most` bytes, or 1/share of the container's memory limit if that is less.
func (n *Node) budget(most, share int64) int64 {
	if n.o.Memory <= 0 {
		return most
	}
	return min(most, max(n.o.Memory/share, 1))
}
