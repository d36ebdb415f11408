package store

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
)

// An external store stands for copies that another backup product manages, such as BRMS
// on IBM i. It lists nothing and rejects Put, Verify and Open.
func TestExternal(t *testing.T) {
	s := NewExternal("brms")
	_, err := s.Put(t.Context(), receiver("AMQA000007"), testMetadata(), strings.NewReader("x"))
	assertErrorIs(t, err, ErrExternal)
	assertErrorIs(t, s.Verify(t.Context(), recovery.Copy{}), ErrExternal)
	_, err = s.Open(t.Context(), recovery.Copy{})
	assertErrorIs(t, err, ErrExternal)
	if copies, errs := listAll(s, "ORDERS"); len(copies)+len(errs) != 0 || s.Name() != "brms" {
		t.Errorf("an external store listed %v, %v", copies, errs)
	}
}
