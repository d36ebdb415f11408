package ibmi

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/format/cl"
)

// Every default must be valid for its parameter, and keywords must be unique.
func TestCommandDefinitions(t *testing.T) {
	for _, c := range commands() {
		if c.maxPositional > len(c.params) {
			t.Errorf("%s has %d positional parameters, but only %d parameters in total", c.name, c.maxPositional, len(c.params))
		}
		seen := map[string]bool{}
		for _, p := range c.params {
			if seen[p.keyword] {
				t.Errorf("%s defines parameter %s twice", c.name, p.keyword)
			}
			seen[p.keyword] = true
			if p.required && p.defaultValue != "" {
				t.Errorf("%s: %s is required and has a default", c.name, p.keyword)
			}
			if p.defaultValue != "" && !p.accepts(cl.Value{Text: p.defaultValue}) {
				t.Errorf("%s: parameter %s does not accept its own default %s", c.name, p.keyword, p.defaultValue)
			}
			for _, word := range p.specials {
				if word != strings.ToUpper(word) || word[0] != '*' {
					t.Errorf("%s: %s: invalid special value %q", c.name, p.keyword, word)
				}
			}
		}
	}
}

// Each case is a CL (IBM i control language) command, the errors that parseArgs must
// report for it, and the arguments that it must return, defaults included. A silent error
// is one for which the job sees only a general error message. The cases expect:
//
//	CPD0031  too many positional parameters
//	CPD0038  too many or too few values
//	CPD0041  parameter given twice
//	CPD0043  unknown keyword
//	CPD0071  required parameter missing
//	CPD0084  invalid value
func TestParseArgs(t *testing.T) {
	for _, test := range []struct {
		text string
		errs []string // expected message IDs; parentheses mark a silent error (see parameter.silent)
		args map[string][]string
	}{
		{"DLTJRNRCV LIBA/AMQA000001", nil, map[string][]string{"JRNRCV": {"LIBA/AMQA000001"}, "DLTOPT": {"*NONE"}}},
		{"DLTJRNRCV JRNRCV(LIBA/AMQA0*) DLTOPT(*IGNINQMSG '*igntgtrcv')", nil,
			map[string][]string{"JRNRCV": {"LIBA/AMQA0*"}, "DLTOPT": {"*IGNINQMSG", "*IGNTGTRCV"}}},
		{"dltjrnrcv liba/amqa000001 *none", nil, map[string][]string{"JRNRCV": {"LIBA/AMQA000001"}, "DLTOPT": {"*NONE"}}},
		{"DLTJRNRCV", []string{"CPD0071"}, nil},
		{"DLTJRNRCV JRNRCV(LIBA/AMQA000001) DLTOPT(*IGNINQSG)", []string{"(CPD0084)"}, nil},
		{"DLTJRNRCV JRNRCV(LIBA/AMQA000001) DLTOPT(*NONE *NONE *NONE *NONE)", []string{"(CPD0038)"}, nil},
		{"DLTJRNRCV JRNRCV(LIBA/AMQA000001) OPTION(*NONE)", []string{"CPD0043"}, nil},
		{"DLTJRNRCV LIBA/AMQA000001 JRNRCV(LIBA/AMQA000002)", []string{"CPD0041"}, nil},
		{"DLTJRNRCV LIBA/AMQA000001 *NONE *NONE", []string{"CPD0031"}, nil},
		{"DLTJRNRCV JRNRCV(A/B/C)", []string{"CPD0084"}, nil},
		{"DLTJRNRCV JRNRCV(&RCV)", []string{"CPD0084"}, nil},
		{"DLTJRNRCV JRNRCV()", []string{"CPD0038"}, nil},
		{"DLTJRNRCV JRNRCV((LIBA/AMQA000001))", []string{"CPD0084"}, nil},
		{"STRMQM", nil, map[string][]string{"MQMNAME": {"*DFT"}, "STANDBY": {"*NO"}}},
		{"STRMQM test", nil, map[string][]string{"MQMNAME": {"TEST"}, "STANDBY": {"*NO"}}},
		{"STRMQM 'test'", nil, map[string][]string{"MQMNAME": {"test"}, "STANDBY": {"*NO"}}},
		{"STRMQM MQMNAME('" + strings.Repeat("X", 49) + "')", []string{"CPD0084"}, nil},
		{"CRTMQM MQMNAME(A) THRESHOLD(99999)", []string{"CPD0084"}, nil},
		{"CRTJRNRCV A/B THRESHOLD(*NONE)", nil, map[string][]string{"JRNRCV": {"A/B"}, "THRESHOLD": {"*NONE"}}},
		{"SNDRPY X'0000002a' RPY(i)", nil, map[string][]string{"MSGKEY": {"0000002A"}, "MSGQ": {"*SYSOPR"}, "RPY": {"I"}}},
		{"PWRDWNSYS OPTION(*IMMED)", []string{"CPD0071"}, nil},
		{"PWRDWNSYS OPTION(*IMMED) RESTART(*NO)", []string{"CPD0084"}, nil},
	} {
		parsed, err := cl.Parse(test.text)
		if err != nil {
			t.Fatalf("%s: %v", test.text, err)
		}
		cmd, known := findCommand(parsed.Name)
		if !known {
			t.Fatalf("%s is not known", parsed.Name)
		}
		args, errs := cmd.parseArgs(parsed)
		var ids []string
		for _, paramErr := range errs {
			if paramErr.silent {
				paramErr.id = "(" + paramErr.id + ")"
			}
			ids = append(ids, paramErr.id)
		}
		if !slices.Equal(ids, test.errs) {
			t.Errorf("%s: errors = %v, want %v", test.text, ids, test.errs)
		}
		if test.args == nil {
			continue
		}
		got := map[string][]string{}
		for keyword := range args {
			got[keyword] = args.texts(keyword)
		}
		if diff := cmp.Diff(test.args, got); diff != "" {
			t.Errorf("%s: arguments differ (-want +got):\n%s", test.text, diff)
		}
	}
}

// An object name without a library, or with *LIBL or *CURLIB, refers to library QGPL.
func TestObjectArgument(t *testing.T) {
	for text, want := range map[string]string{
		"WRKJRNA LIBA/AMQAJRN":         "LIBA/AMQAJRN",
		"WRKJRNA AMQAJRN":              "QGPL/AMQAJRN",
		"WRKJRNA *LIBL/AMQAJRN":        "QGPL/AMQAJRN",
		"WRKJRNA QMSATURN.Q/AMQBJRN":   "QMSATURN.Q/AMQBJRN",
		"WRKJRNA JRN(*CURLIB/amqajrn)": "QGPL/AMQAJRN",
	} {
		parsed, err := cl.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		cmd, _ := findCommand(parsed.Name)
		args, errs := cmd.parseArgs(parsed)
		if got := args.object("JRN", defaultLib).String(); len(errs) > 0 || got != want {
			t.Errorf("%s: got %s, %v, want %s", text, got, errs, want)
		}
	}
}
