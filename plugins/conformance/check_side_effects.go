package conformance

import "sync"

// checkStdout implements the check "standard-output": the plugin must not write to
// standard output while planning. See [Checks] for the requirements of all checks.
func checkStdout(run *checkRun) {
	var mu sync.Mutex
	var lines []string
	options := StartOptions{Stdout: func(line string) {
		mu.Lock()
		defer mu.Unlock()
		lines = append(lines, line)
	}}
	run.withPlugin(options, func(instance Instance) {
		for _, request := range run.requests {
			_, _ = run.plan(instance, request, run.querier()) // other checks cover the result
		}
	})
	mu.Lock()
	defer mu.Unlock()
	for _, line := range lines {
		run.failf("the plugin prints %q", line)
	}
}

// checkTree implements the check "tree": planning must not change the directory
// Options.Tree, whether or not the queries get responses.
func checkTree(run *checkRun) {
	if run.options.Tree == "" {
		run.skipf("no directory was given")
		return
	}
	if !run.requireRequests() {
		return
	}
	before, err := ReadTree(run.options.Tree)
	if err != nil {
		run.failf("%v", err)
		return
	}
	run.withPlugin(StartOptions{}, func(instance Instance) {
		for _, request := range run.requests {
			_, _ = run.plan(instance, request, run.querier()) // other checks cover the results
			_, _ = run.plan(instance, request, noResponses)
		}
	})
	after, err := ReadTree(run.options.Tree)
	if err != nil {
		run.failf("%v", err)
		return
	}
	for _, line := range before.Diff(after) {
		run.failf("%s", line)
	}
}
