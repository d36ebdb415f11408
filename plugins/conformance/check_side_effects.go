package conformance

import "sync"

func checkStdout(e *checkRun) {
	var mu sync.Mutex
	var lines []string
	options := StartOptions{Stdout: func(line string) {
		mu.Lock()
		defer mu.Unlock()
		lines = append(lines, line)
	}}
	e.withPlugin(options, func(instance Running) {
		for _, request := range e.requests {
			_, _ = e.plan(instance, request, e.querier()) // other checks cover the result
		}
	})
	mu.Lock()
	defer mu.Unlock()
	for _, line := range lines {
		e.failf("the plugin prints %q", line)
	}
}

func checkTree(e *checkRun) {
	if e.options.Tree == "" {
		e.skipf("no directory was given")
		return
	}
	if !e.requireRequests() {
		return
	}
	before, err := ReadTree(e.options.Tree)
	if err != nil {
		e.failf("%v", err)
		return
	}
	e.withPlugin(StartOptions{}, func(instance Running) {
		for _, request := range e.requests {
			_, _ = e.plan(instance, request, e.querier()) // other checks cover the results
			_, _ = e.plan(instance, request, noResponses)
		}
	})
	after, err := ReadTree(e.options.Tree)
	if err != nil {
		e.failf("%v", err)
		return
	}
	for _, line := range before.Diff(after) {
		e.failf("%s", line)
	}
}
