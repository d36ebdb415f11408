package wire

import "fmt"

// tableWriter builds a string table. To keep messages small, each distinct string is sent
// once, in the table, and the other fields of a message hold a reference to it: its
// index, counting from 1. The reference 0 means the empty string.
type tableWriter struct {
	strings []string
	refs    map[string]uint32
}

func (t *tableWriter) reset() {
	t.strings = nil
	if t.refs == nil {
		t.refs = make(map[string]uint32)
	}
	clear(t.refs)
}

// ref adds text to the table if needed and returns its 1-based index, or 0 for "".
func (t *tableWriter) ref(text string) uint32 {
	if text == "" {
		return 0
	}
	ref, ok := t.refs[text]
	if !ok {
		t.strings = append(t.strings, text)
		ref = uint32(len(t.strings))
		t.refs[text] = ref
	}
	return ref
}

func (t *tableWriter) refList(texts []string) []uint32 {
	if len(texts) == 0 {
		return nil
	}
	refs := make([]uint32, len(texts))
	for i, text := range texts {
		refs[i] = t.ref(text)
	}
	return refs
}

// tableReader resolves references into a string table. An invalid reference reads as "",
// and the first such reference is recorded in err.
type tableReader struct {
	strings []string
	err     error
}

func (t *tableReader) text(ref uint32) string {
	switch {
	case ref == 0:
		return ""
	case int64(ref) <= int64(len(t.strings)):
		return t.strings[ref-1]
	case t.err == nil:
		t.err = fmt.Errorf("string reference %d is out of range (table has %d)", ref, len(t.strings))
	}
	return ""
}

func (t *tableReader) textList(refs []uint32) []string {
	if len(refs) == 0 {
		return nil
	}
	texts := make([]string, len(refs))
	for i, ref := range refs {
		texts[i] = t.text(ref)
	}
	return texts
}
