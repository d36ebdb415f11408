package crashtest

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
)

// sectorSize is the unit of a disk write. A power failure can tear a sector: the sector
// then starts with new data and ends with old data.
const sectorSize = 512

// Kill simulates the death of the process: open files become invalid and no data is lost.
func (d *Disk) Kill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.generation++ // invalidates open files
}

// Crash simulates a power failure that loses all unsynced changes.
func (d *Disk) Crash() { d.CrashAfter(0) }

// Unsynced returns the number of bytes written but not yet durable.
func (d *Disk) Unsynced() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	var sum int64
	for n := range d.nodes() {
		for _, c := range n.changes {
			sum += int64(len(c.data))
		}
	}
	return sum
}

// CrashAfter simulates a power failure that preserves the first keep unsynced bytes,
// counted in write order across all files. The last preserved write may be incomplete.
// Truncations and directory changes that were made before that write are preserved too.
func (d *Disk) CrashAfter(keep int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	type unsynced struct {
		change
		node *node
	}
	var all []unsynced
	for n := range d.nodes() {
		for _, c := range n.changes {
			all = append(all, unsynced{c, n})
		}
	}
	slices.SortFunc(all, func(a, b unsynced) int { return cmp.Compare(a.seq, b.seq) })
	lastKept := 0 // sequence number of the last preserved change
	for _, u := range all {
		part := u.change
		// A change without data is a truncation, which uses up none of the bytes to keep.
		if part.data != nil {
			part.data = part.data[:min(keep, int64(len(part.data)))]
			keep -= int64(len(part.data))
		} else if keep == 0 {
			break
		}
		if len(part.data) > 0 || part.data == nil {
			u.node.durable = part.apply(u.node.durable)
			lastKept = u.seq
		}
		if len(part.data) < len(u.data) {
			break // this write was cut short, so all later changes are lost
		}
	}
	d.restart(func(op dirOp) bool { return op.seq < lastKept })
}

// CrashScattered simulates a power failure that preserves a random subset of the unsynced
// changes. Independently, each sector keeps all, none or a prefix of its writes, and each
// directory change is kept or lost.
func (d *Disk) CrashScattered(r *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for n := range d.nodes() {
		n.persistRandomChanges(r)
	}
	d.restart(func(dirOp) bool { return r.IntN(2) == 0 })
}

// persistRandomChanges makes a random prefix of each sector's unsynced writes durable,
// and each unsynced truncation with a probability of one half.
func (n *node) persistRandomChanges(r *rand.Rand) {
	left := map[int64]int{} // bytes still to preserve, by sector
	for _, c := range n.changes {
		if c.data == nil { // a truncation
			if r.IntN(2) == 0 {
				n.durable = c.apply(n.durable)
			}
			continue
		}
		// Process the write one sector at a time.
		for off := c.off; off < c.off+int64(len(c.data)); {
			end := min((off/sectorSize+1)*sectorSize, c.off+int64(len(c.data)))
			keep, seen := left[off/sectorSize]
			if !seen {
				// Keep none, some or all of the bytes written to this sector.
				const unlimited = 1 << 30
				keep = [...]int{0, r.IntN(sectorSize), unlimited}[r.IntN(3)]
			}
			part := c.data[off-c.off : end-c.off]
			part = part[:min(keep, len(part))]
			if len(part) > 0 {
				n.durable = change{off: off, data: part}.apply(n.durable)
			}
			left[off/sectorSize] = keep - len(part)
			off = end
		}
	}
}

// nodes yields every file once, in a deterministic order. That includes deleted files
// whose deletion is not yet durable.
func (d *Disk) nodes() func(yield func(*node) bool) {
	return func(yield func(*node) bool) {
		seen := map[*node]bool{}
		for _, names := range []map[string]*node{d.names, d.durable} {
			for _, name := range slices.Sorted(maps.Keys(names)) {
				n := names[name]
				if !seen[n] {
					seen[n] = true
					if !yield(n) {
						return
					}
				}
			}
		}
	}
}

// restart resets the disk to its durable state, plus the unsynced directory changes for
// which kept returns true.
func (d *Disk) restart(kept func(dirOp) bool) {
	for _, op := range d.ops {
		if kept(op) {
			op.apply(d.durable)
		}
	}
	d.ops = nil
	d.names = maps.Clone(d.durable)
	for _, n := range d.names {
		n.current = bytes.Clone(n.durable)
		n.changes = nil
	}
	d.generation++
}

// Contents returns a copy of a file's content.
func (d *Disk) Contents(name string) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names[name]
	if n == nil {
		return nil, fmt.Errorf("contents of %s: %w", name, fs.ErrNotExist)
	}
	return bytes.Clone(n.current), nil
}

// Put durably sets a file's content. Tests use it to damage or restore a file.
func (d *Disk) Put(name string, contents []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := &node{current: bytes.Clone(contents), durable: bytes.Clone(contents)}
	d.names[name] = n
	d.durable[name] = n
	d.ops = slices.DeleteFunc(d.ops, func(op dirOp) bool { return op.from == name || op.to == name })
}
