package os400

import (
	"iter"
	"slices"
)

// receiverMap is a copy-on-write map of receivers, sorted by ID. Cloning it is free,
// which matters because a system may have thousands of receivers and a command changes
// only two or three.
type receiverMap struct {
	pages   [][]*receiver // sorted, non-empty and immutable
	touched []ID          // IDs stored or removed since the map was cloned
}

const maxPageLen = 256

// newReceiverMap builds a map from unsorted receivers. If an ID occurs twice, it returns
// that ID.
func newReceiverMap(all []receiver) (m receiverMap, duplicate ID) {
	sorted := make([]*receiver, len(all))
	for i := range all {
		sorted[i] = &all[i]
	}
	slices.SortFunc(sorted, func(a, b *receiver) int { return compareIDs(a.ID, b.ID) })
	for i := 1; i < len(sorted); i++ {
		if sorted[i].ID == sorted[i-1].ID {
			return m, sorted[i].ID
		}
	}
	for page := range slices.Chunk(sorted, maxPageLen*3/4) { // leave space for insertions
		m.pages = append(m.pages, page)
	}
	return m, ID{}
}

func (c *receiverMap) clone() receiverMap { return receiverMap{pages: c.pages} }

func (c *receiverMap) count() (n int) {
	for _, page := range c.pages {
		n += len(page)
	}
	return n
}

// all iterates over the receivers in ID order.
func (c *receiverMap) all() iter.Seq[receiver] {
	return func(yield func(receiver) bool) {
		for _, page := range c.pages {
			for _, r := range page {
				if !yield(*r) {
					return
				}
			}
		}
	}
}

// seek returns the page and index at which id is stored or would be inserted.
func (c *receiverMap) seek(id ID) (page, index int, found bool) {
	page, found = slices.BinarySearchFunc(c.pages, id, func(p []*receiver, id ID) int { return compareIDs(p[0].ID, id) })
	if found || page == 0 {
		return page, 0, found
	}
	page--
	index, found = slices.BinarySearchFunc(c.pages[page], id, func(r *receiver, id ID) int { return compareIDs(r.ID, id) })
	return page, index, found
}

func (c *receiverMap) find(id ID) (receiver, bool) {
	page, index, found := c.seek(id)
	if !found {
		return receiver{}, false
	}
	return *c.pages[page][index], true
}

func (c *receiverMap) has(id ID) bool {
	_, _, found := c.seek(id)
	return found
}

// get returns the receiver with the given ID, or the zero value.
func (c *receiverMap) get(id ID) receiver {
	r, _ := c.find(id)
	return r
}

// put adds or replaces a receiver.
func (c *receiverMap) put(r receiver) {
	c.touched = append(c.touched, r.ID)
	page, index, found := c.seek(r.ID)
	if len(c.pages) == 0 {
		c.pages = [][]*receiver{{&r}}
		return
	}
	updated := slices.Clone(c.pages[page])
	switch {
	case found:
		updated[index] = &r
	default:
		updated = slices.Insert(updated, index, &r)
	}
	if len(updated) <= maxPageLen {
		c.replace(page, updated)
		return
	}
	half := len(updated) / 2
	c.replace(page, updated[:half:half], updated[half:])
}

// remove removes a receiver if it is present.
func (c *receiverMap) remove(id ID) {
	page, index, found := c.seek(id)
	if !found {
		return
	}
	c.touched = append(c.touched, id)
	updated := slices.Delete(slices.Clone(c.pages[page]), index, index+1)
	if len(updated) == 0 {
		c.replace(page)
		return
	}
	c.replace(page, updated)
}

// replace substitutes zero or more pages for one page.
func (c *receiverMap) replace(page int, replacements ...[]*receiver) {
	c.pages = slices.Concat(c.pages[:page], replacements, c.pages[page+1:])
}
