// Package metrics exports the state of an agent to Prometheus, over HTTP or as a file for
// the textfile collector of node_exporter. The metrics are listed in docs/monitoring.md.
//
// The values for targets come from the ledger, so they survive a restart, and agents that
// share a ledger export the same ones for the targets that they have in common.
package metrics

import (
	"context"
	"net/http"
	"runtime"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/notify"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
)

// Source is the part of a [daemon.Daemon] that is exported.
type Source interface {
	Fleet() *daemon.Fleet
	Ledger() *ledger.Ledger
	ConfigStatus() daemon.ConfigStatus
	Version() string
}

// Handler returns the handler for /metrics. If the ledger is unreachable, it serves the
// last known values.
func Handler(source Source) http.Handler {
	registry := newRegistry(source)
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	// A scrape of a large fleet takes much memory. Four allow for a pair of Prometheus
	// servers and an operator.
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: 4})
}

func newRegistry(source Source) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{source, source.Fleet()})
	return registry
}

// descriptions lists the metrics that the collector exports.
var descriptions []*prometheus.Desc

func describe(name, help string, labels ...string) *prometheus.Desc {
	desc := prometheus.NewDesc(name, help, labels, nil)
	descriptions = append(descriptions, desc)
	return desc
}

func describeTask(name, help string, labels ...string) *prometheus.Desc {
	return describe(name, help, append([]string{"target", "task"}, labels...)...)
}

var (
	buildInfo    = describe("mqhk_build_info", "Always 1; the labels identify the build.", "version", "goversion")
	collected    = describe("mqhk_last_collection_timestamp_seconds", "When the agent produced these metrics.")
	ledgerUp     = describe("mqhk_ledger_up", "Whether the ledger could be read. If not, the other values are the last known ones.")
	reloadOK     = describe("mqhk_config_last_reload_successful", "Whether the last configuration reload succeeded. If not, deletions are suspended.")
	reloadTime   = describe("mqhk_config_last_reload_success_timestamp_seconds", "When the configuration in use was loaded.")
	storeAlarms  = describe("mqhk_archive_failures", "Failures of archive verify, prune or restore that are not yet resolved.")
	notifyAlarms = describe("mqhk_notification_failures", "Notification channels whose last message could not be delivered.")
	targetCount  = describe("mqhk_targets", "Configured targets by the health of their worst task.", "health")
	runCount     = describe("mqhk_runs_total", "Runs of the task on one target since the agent started.", "task", "outcome")
	lastSuccess  = describeTask("mqhk_last_success_timestamp_seconds", "When the task last succeeded, or 0 if never. In mode apply, dry runs do not count.")
	deadline     = describeTask("mqhk_success_deadline_timestamp_seconds", "When the first scheduled run after the last success reaches its timeout.")
	lastFailed   = describeTask("mqhk_last_run_failed", "Whether the last run failed or, in mode apply, the last apply.")
	lastDuration = describeTask("mqhk_last_run_duration_seconds", "Duration of the last run.")
	freedBytes   = describeTask("mqhk_freed_bytes_total", "Size of the log segments deleted since the agent started.")
	findings     = describeTask("mqhk_findings", "Findings of the last run. A run that failed does not lower the counts.", "severity")
	logBytes     = describeTask("mqhk_log_size_bytes", "Size of the log segments on the system after the last run.")
	logSpaceUsed = describeTask("mqhk_log_filesystem_used_ratio", "Used part of the log's file system or ASP after the last run.")
	backupTime   = describeTask("mqhk_cf_backup_timestamp_seconds", "When the coupling facility structure was last backed up, as of the last run.", "structure")
	backupAge    = describeTask("mqhk_cf_backup_age_seconds", "Time since mqhk_cf_backup_timestamp_seconds.", "structure")
	extentsLeft  = describeTask("mqhk_smds_extents_left", "Fewest extents that a shared message data set of the structure can still add.", "structure")
)

// outcomes are exported from the start, so that increase() sees the first run with each.
var outcomes = []string{run.Planned, run.Done, run.Partial, run.Failed, run.Interrupted}

// ledgerTimeout is well below the default scrape timeout of 10 s.
var ledgerTimeout = 3 * time.Second

type collector struct {
	source Source
	fleet  *daemon.Fleet
}

// Describe implements prometheus.Collector.
func (collector) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range descriptions {
		ch <- desc
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	out, now, config := samples(ch), time.Now(), c.source.ConfigStatus()
	out.gauge(buildInfo, 1, c.source.Version(), runtime.Version())
	out.gauge(collected, unixSeconds(now))
	out.gauge(reloadOK, oneIf(config.Err == nil))
	out.gauge(reloadTime, unixSeconds(config.LoadedAt))

	ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
	defer cancel()
	alarms, alarmsErr := c.source.Ledger().Alarms(ctx)
	if alarmsErr == nil {
		alarms = slices.DeleteFunc(alarms, service.IsDryRunAlarm) // mqhk_last_run_failed reports these
		total := len(alarms)
		archive := len(slices.DeleteFunc(alarms, notify.IsAlarm))
		out.gauge(storeAlarms, float64(archive))
		out.gauge(notifyAlarms, float64(total-archive))
	}
	page, err := c.fleet.Page(ctx, daemon.FleetQuery{})
	out.gauge(ledgerUp, oneIf(err == nil && alarmsErr == nil))
	if !page.Loaded {
		return // every task would appear never to have succeeded
	}
	tasks := map[string]bool{}
	for _, target := range page.Targets {
		if target.OtherHost {
			page.Totals.Health[target.Health]--
			continue
		}
		for _, task := range target.Tasks {
			tasks[task.Task] = true
			out.task(target.Name, task, now)
		}
	}
	for health, count := range page.Totals.Health {
		out.gauge(targetCount, float64(count), string(health))
	}
	counts := c.fleet.RunCounts()
	for task := range tasks {
		for _, outcome := range outcomes {
			out.add(runCount, prometheus.CounterValue, float64(counts[daemon.RunKind{Task: task, Outcome: outcome}]), task, outcome)
		}
	}
}

// samples receives the values of one collection.
type samples chan<- prometheus.Metric

func (s samples) task(target string, t daemon.FleetTask, now time.Time) {
	s.gauge(lastSuccess, unixSeconds(t.LastSuccess), target, t.Task)
	if !t.Deadline.IsZero() {
		s.gauge(deadline, unixSeconds(t.Deadline), target, t.Task)
	}
	s.add(freedBytes, prometheus.CounterValue, float64(t.TotalBytesFreed), target, t.Task)
	if t.Last != nil || t.Error != "" {
		s.gauge(lastFailed, oneIf(t.Error != ""), target, t.Task)
	}
	if t.Last == nil {
		return
	}
	s.gauge(lastDuration, t.Last.Seconds, target, t.Task)
	s.gauge(findings, float64(t.Findings.Critical), target, t.Task, "critical")
	s.gauge(findings, float64(t.Findings.Warning), target, t.Task, "warning")
	s.gauge(findings, float64(t.Findings.Info), target, t.Task, "info")
	if t.LogSegments > 0 {
		s.gauge(logBytes, float64(t.LogBytes), target, t.Task)
	}
	if space := t.LogSpace; space != nil && space.Bytes > 0 {
		s.gauge(logSpaceUsed, 1-float64(space.FreeBytes)/float64(space.Bytes), target, t.Task)
	}
	for structure, at := range t.CFBackups {
		s.gauge(backupTime, unixSeconds(at), target, t.Task, structure)
		s.gauge(backupAge, unixSeconds(now)-unixSeconds(at), target, t.Task, structure)
	}
	for structure, left := range t.SMDSExtentsLeft {
		s.gauge(extentsLeft, float64(left), target, t.Task, structure)
	}
}

func (s samples) gauge(desc *prometheus.Desc, value float64, labels ...string) {
	s.add(desc, prometheus.GaugeValue, value, labels...)
}

func (s samples) add(desc *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
	// The only possible error is a label that is not UTF-8, which must not stop the agent.
	if metric, err := prometheus.NewConstMetric(desc, kind, value, labels...); err == nil {
		s <- metric
	}
}

func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.Unix())
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
