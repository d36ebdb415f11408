// Command verdict reads the output of govulncheck -format json and exits with status 1 if
// the program calls vulnerable code.
//
// A vulnerability in the standard library that a newer Go release fixes is only listed,
// because no change in this repository can fix it.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
)

func main() {
	failed, err := evaluate(os.Stdin, os.Stdout)
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "verdict:", err)
		os.Exit(2)
	case failed:
		os.Exit(1)
	}
}

// message is the relevant part of a govulncheck message (protocol v1.0.0). An OSV entry,
// in the Open Source Vulnerability format, describes one vulnerability.
type message struct {
	Config *struct {
		GoVersion string `json:"go_version"`
		DB        string `json:"db"`
	} `json:"config"`
	OSV *struct {
		ID      string `json:"id"`
		Summary string `json:"summary"`
	} `json:"osv"`
	Finding *finding `json:"finding"`
}

// finding reports that the scanned program depends on the vulnerability whose ID is OSV.
type finding struct {
	OSV          string  `json:"osv"`
	FixedVersion string  `json:"fixed_version"`
	Trace        []frame `json:"trace"` // from the vulnerable symbol up to our own code
}

// frame is one function in the call stack of a finding.
type frame struct {
	Module   string `json:"module"`
	Version  string `json:"version"`
	Package  string `json:"package"`
	Receiver string `json:"receiver"`
	Function string `json:"function"`
	Position *struct {
		Filename string `json:"filename"`
		Line     int    `json:"line"`
	} `json:"position"`
}

// errNoScan keeps empty input from passing as a clean scan.
var errNoScan = errors.New("the input is not a govulncheck scan")

// evaluate prints each reachable vulnerability once and reports whether any must be fixed
// in this repository.
func evaluate(in io.Reader, out io.Writer) (failed bool, err error) {
	reached, summaries, goVersion, err := readScan(in)
	if err != nil {
		return false, err
	}
	toFix := 0
	for _, id := range slices.Sorted(maps.Keys(reached)) {
		f := reached[id]
		label := "FAIL"
		if f.fixedByGoRelease() {
			label = "note"
		} else {
			toFix++
		}
		fmt.Fprintf(out, "%s %s: %s\n     %s\n     reached from %s\n", label, id, summaries[id], f.remedy(), f.reachedFrom())
	}
	fmt.Fprintf(out, "vulnerabilities reached: %d (%d to fix here, %d fixed only by a Go newer than %s)\n",
		len(reached), toFix, len(reached)-toFix, goVersion)
	return toFix > 0, nil
}

// readScan parses govulncheck's output. It returns the first finding for each
// vulnerability whose code is called, and the summary of each vulnerability, both by ID.
func readScan(in io.Reader) (reached map[string]finding, summaries map[string]string, goVersion string, err error) {
	reached = map[string]finding{}
	summaries = map[string]string{}
	decoder := json.NewDecoder(in)
	for {
		var m message
		err := decoder.Decode(&m)
		switch {
		case errors.Is(err, io.EOF) && goVersion == "":
			return nil, nil, "", errNoScan
		case errors.Is(err, io.EOF):
			return reached, summaries, goVersion, nil
		case err != nil:
			return nil, nil, "", fmt.Errorf("reading the scan: %w", err)
		}
		switch {
		case m.Config != nil:
			goVersion = m.Config.GoVersion
		case m.OSV != nil:
			summaries[m.OSV.ID] = m.OSV.Summary
		case m.Finding != nil && m.Finding.called():
			if _, seen := reached[m.Finding.OSV]; !seen {
				reached[m.Finding.OSV] = *m.Finding
			}
		}
	}
}

// called reports whether the vulnerable function is called, as opposed to its module
// being required or its package imported.
func (f finding) called() bool { return len(f.Trace) > 0 && f.Trace[0].Function != "" }

func (f finding) fixedByGoRelease() bool {
	return f.Trace[0].Module == "stdlib" && f.FixedVersion != ""
}

// remedy names the vulnerable module and the version that fixes it.
func (f finding) remedy() string {
	vuln := f.Trace[0]
	if f.FixedVersion == "" {
		return fmt.Sprintf("%s %s: no fixed version", vuln.Module, vuln.Version)
	}
	return fmt.Sprintf("%s %s: fixed in %s", vuln.Module, vuln.Version, f.FixedVersion)
}

// reachedFrom names the function in this repository that leads to the vulnerable code.
func (f finding) reachedFrom() string {
	from := f.Trace[len(f.Trace)-1]
	name := from.Package + "." + from.Function
	if from.Receiver != "" {
		name = from.Package + "." + from.Receiver + "." + from.Function
	}
	if from.Position == nil {
		return name
	}
	return fmt.Sprintf("%s (%s:%d)", name, from.Position.Filename, from.Position.Line)
}
