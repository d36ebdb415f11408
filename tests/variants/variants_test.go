package variants

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/internal/testutil/varianttest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var (
	eachFlag         = flag.Bool("each", false, "play each variant alone, as the nightly tests do")
	combinationsFlag = flag.Int("combinations", testrun.Pick(0, 200), "the `number` of random combinations")
	keepFlag         = flag.String("keep", "", "leave the files of the sites in this new `directory`")
)

var kinds = slices.Concat(multiplatformsKinds, dumpKinds, ibmiKinds, zosKinds)

func TestMain(m *testing.M) { harness.Main(m) }

// variants returns those that a site of the kind can notice.
func (k kind) variants() []varianttest.Variant {
	return slices.DeleteFunc(slices.Clone(varianttest.Table[k.platform]), func(v varianttest.Variant) bool {
		return v.Sites != nil && !slices.Contains(v.Sites, k.name)
	})
}

func (k kind) test(t *testing.T, name string, variants ...varianttest.Variant) {
	t.Run(k.name+"/"+name, func(t *testing.T) {
		t.Parallel()
		s := newSite(t, variants)
		k.play(s)
		if len(variants) != 1 {
			return // one variant may hide another
		}
		v := variants[0]
		if v.Warns != "" && !s.warned[v.Warns] {
			t.Errorf("%s: no warning names %s", silent, v.Warns)
		}
		// In the nightly run, each command replies from its own process, which WasApplied cannot see.
		seesReplies := !s.hasCommands || testrun.Shortcuts()
		if v.Layout != nil && seesReplies && !v.WasApplied() {
			t.Error("the variant has changed no reply")
		}
	})
}

// Every variant is played, in as few sites as possible. Those that stop work are played alone,
// because they would excuse the others.
func TestAllVariants(t *testing.T) {
	testrun.Integration(t)
	for _, k := range kinds {
		var groups [][]varianttest.Variant
		for _, v := range k.variants() {
			fits := func(group []varianttest.Variant) bool { return !slices.ContainsFunc(group, v.Contradicts) }
			switch i := slices.IndexFunc(groups, fits); {
			case !v.IsHarmless():
				k.test(t, string(v.Name), v)
			case i >= 0:
				groups[i] = append(groups[i], v)
			default:
				groups = append(groups, []varianttest.Variant{v})
			}
		}
		for i, group := range groups {
			k.test(t, fmt.Sprint(i+1), group...)
		}
	}
}

func TestEachVariant(t *testing.T) {
	testrun.Integration(t)
	if !*eachFlag {
		testrun.NightlyOnly(t, "TestAllVariants plays them together; or add -each")
	}
	for _, k := range kinds {
		k.test(t, "none")
		for _, v := range k.variants() {
			k.test(t, string(v.Name), v)
		}
	}
}

func TestRandomCombinations(t *testing.T) {
	testrun.Integration(t)
	if *combinationsFlag == 0 {
		t.Skip("set -combinations, or MQHK_NIGHTLY=1")
	}
	for number := range *combinationsFlag {
		k := kinds[number%len(kinds)]
		r := testrun.Rand(number)
		all := k.variants()
		share := 0.2 + 0.6*r.Float64()
		mayStop := r.IntN(3) == 0 // the other sites must do their whole job
		var chosen []varianttest.Variant
		for _, i := range r.Perm(len(all)) {
			v := all[i]
			isAllowed := (mayStop || v.IsHarmless()) && !slices.ContainsFunc(chosen, v.Contradicts)
			if isAllowed && r.Float64() < share {
				chosen = append(chosen, v)
			}
		}
		// Layouts are applied in the order of the table.
		all = slices.DeleteFunc(all, func(v varianttest.Variant) bool {
			return !slices.ContainsFunc(chosen, func(c varianttest.Variant) bool { return c.Name == v.Name })
		})
		k.test(t, fmt.Sprint(number), all...)
	}
}
