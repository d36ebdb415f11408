package os400

import (
	"iter"
	"slices"
)

// receiverMap is a copy-on-write map of receivers, sorted by ID. Cloning it is free,
// which matters because a system may have thousands of receivers and a command changes
// only two or three.
type receiverMap struct {
	pages   [][]*receiver // all receivers in ID order, in chunks that are never empty or modified
	touched []ID          // IDs stored or removed since the map was cloned
}

// maxPageLen is the number of receivers above which a page is split. A change copies only
// the page that it affects.
const maxPageLen = 256

// newReceiverMap builds a map from unsorted receivers. If an ID occurs twice, it returns
// an empty map and that ID.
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

func (m *receiverMap) clone() receiverMap { return receiverMap{pages: m.pages} }

func (m *receiverMap) count() (n int) {
	for _, page := range m.pages {
		n += len(page)
	}
	return n
}

// all iterates over the receivers in ID order.
func (m *receiverMap) all() iter.Seq[receiver] {
	return func(yield func(receiver) bool) {
		for _, page := range m.pages {
			for _, r := range page {
				if !yield(*r) {
					return
				}
			}
		}
	}
}

// seek returns the page and index at which id is stored or would be inserted.
func (m *receiverMap) seek(id ID) (page, index int, found bool) {
	page, found = slices.BinarySearchFunc(m.pages, id, func(p []*receiver, id ID) int { return compareIDs(p[0].ID, id) })
	if found || page == 0 {
		return page, 0, found
	}
	page--
	index, found = slices.BinarySearchFunc(m.pages[page], id, func(r *receiver, id ID) int { return compareIDs(r.ID, id) })
	return page, index, found
}

func (m *receiverMap) find(id ID) (receiver, bool) {
	page, index, found := m.seek(id)
	if !found {
		return receiver{}, false
	}
	return *m.pages[page][index], true
}

func (m *receiverMap) has(id ID) bool {
	_, _, found := m.seek(id)
	return found
}

// get returns the receiver with the given ID, or the zero value.
func (m *receiverMap) get(id ID) receiver {
	r, _ := m.find(id)
	return r
}

// put adds or replaces a receiver.
func (m *receiverMap) put(r receiver) {
	m.touched = append(m.touched, r.ID)
	page, index, found := m.seek(r.ID)
	if len(m.pages) == 0 {
		m.pages = [][]*receiver{{&r}}
		return
	}
	updated := slices.Clone(m.pages[page])
	switch {
	case found:
		updated[index] = &r
	default:
		updated = slices.Insert(updated, index, &r)
	}
	if len(updated) <= maxPageLen {
		m.replace(page, updated)
		return
	}
	half := len(updated) / 2
	m.replace(page, updated[:half:half], updated[half:])
}

// remove removes a receiver if it is present.
func (m *receiverMap) remove(id ID) {
	page, index, found := m.seek(id)
	if !found {
		return
	}
	m.touched = append(m.touched, id)
	updated := slices.Delete(slices.Clone(m.pages[page]), index, index+1)
	if len(updated) == 0 {
		m.replace(page)
		return
	}
	m.replace(page, updated)
}

// replace substitutes zero or more pages for one page.
func (m *receiverMap) replace(page int, replacements ...[]*receiver) {
	m.pages = slices.Concat(m.pages[:page], replacements, m.pages[page+1:])
}
