package finding_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// tests/alarms checks the remedies of the whole catalog.
func TestCompleteRemedy(t *testing.T) {
	for _, test := range []struct {
		platform    mq.Platform
		queue, want string
	}{
		{mq.Multiplatforms, "A.B", "`rcrmqobj -m qm1 -t qlocal A.B`"},
		{mq.Multiplatforms, "A.B", "`mqhk archive restore east --for media`"},
		{mq.IBMi, "A.B", "`RCRMQMOBJ OBJ(A.B) OBJTYPE(*ALL) MQMNAME('qm1')`"},
		{mq.IBMi, "A/B", "OBJ('A/B')"},
		// There is no command without a name that is safe to paste.
		{mq.Multiplatforms, "", "media image. With a circular"},
		{mq.Multiplatforms, "A;reboot", "media image. With a circular"},
		{mq.Multiplatforms, "-z", "media image. With a circular"},
	} {
		target := mq.Target{Name: "east", Manager: "qm1", Platform: test.platform}
		f := finding.New(finding.ObjectDamaged, "damaged").About(test.queue).CompleteRemedy(target)
		if !strings.Contains(f.Remedy, test.want) {
			t.Errorf("the remedy for %q is %q, want it to contain %q", test.queue, f.Remedy, test.want)
		}
	}
}
