// Package metrics exports the state of an agent to Prometheus, over HTTP or as a file for
// the textfile collector of node_exporter. The metrics are listed in docs/reference/metrics.md.
//
// The values for targets come from the ledger, so they survive a restart, and agents that
// share a ledger export the same ones for the targets that they have in common.
package metrics

import (
	"context"
	"net/http"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Source is what this package needs of the agent; see package daemon.
type Source interface {
	Status(context.Context) fleet.Status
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
	registry.MustRegister(collector{source})
	return registry
}

// agentMetrics has the names that were passed to describe.
var agentMetrics = map[string]bool{}

func describe(name, help string, labels ...string) *prometheus.Desc {
	agentMetrics[name] = true
	return prometheus.NewDesc(name, help, labels, nil)
}

func describeTask(name, help string, labels ...string) *prometheus.Desc {
	return describe(name, help, append([]string{"target", "task"}, labels...)...)
}

var (
	buildInfo    = describe("mqhk_build_info", "Always 1; the labels identify the build.", "version", "goversion")
	collected    = describe("mqhk_last_collection_timestamp_seconds", "When the agent produced these metrics.")
	targetCount  = describe("mqhk_targets", "Configured targets by their state.", "state")
	recoverable  = describe("mqhk_recoverable", "Always 1; the label answer is yes, after-restore, unverified, unknown, no or not-assessed, as in mqhk status.", "target", "answer")
	lastBackup   = describe("mqhk_last_backup_timestamp_seconds", "When the last good backup was started, or 0 if backups are not reported with mqhk note backup-done.", "target")
	runCount     = describe("mqhk_runs_total", "Runs of the task on one target since the agent started.", "task", "outcome")
	lastSuccess  = describeTask("mqhk_last_success_timestamp_seconds", "When the task last succeeded, or 0 if never. In mode apply, dry runs do not count.")
	lastDuration = describeTask("mqhk_last_run_duration_seconds", "Duration of the last run.")
	freedBytes   = describeTask("mqhk_freed_bytes_total", "Size of the log segments deleted since the agent started.")
	findings     = describeTask("mqhk_findings", "Current warnings and critical findings. Those about the agent have no target.", "code", "severity")
	logBytes     = describeTask("mqhk_log_size_bytes", "Size of the log segments on the system after the last run.")
	logSpaceUsed = describeTask("mqhk_log_filesystem_used_ratio", "Used part of the log's file system or ASP at the last watch.")
	diskSize     = describe("mqhk_disk_size_bytes", "Size of a file system or ASP on which the target depends.", "target", "roles")
	diskFree     = describe("mqhk_disk_free_bytes", "Free space of that disk at the last watch that measured it.", "target", "roles")
	structureUse = describe("mqhk_cf_structure_used_ratio", "Used part of a coupling facility structure's space or entries, whichever is higher, at the last watch that read it.", "target", "structure")
	dataSetUse   = describe("mqhk_smds_used_ratio", "Used part of a shared message data set at the last watch that read it.", "target", "structure", "owner")
)

// ledgerTimeout is well below the default scrape timeout of 10 s.
var ledgerTimeout = 3 * time.Second

type collector struct{ Source }

// Describe implements prometheus.Collector.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
	defer cancel()
	status := c.Status(ctx)
	now := time.Now()
	out := samples{metrics: ch, ofPlugins: map[string]*prometheus.Desc{}}
	out.gauge(buildInfo, 1, c.Version(), runtime.Version())
	out.gauge(collected, unixSeconds(now))
	out.findings(status.Findings)
	states := map[monitor.State]float64{}
	runs := map[[2]string]int64{}
	for _, target := range status.Targets {
		if target.OtherHost {
			continue
		}
		states[target.State]++
		out.gauge(recoverable, 1, target.Name, target.Recoverability.String())
		if backup := target.LastBackup; backup != nil {
			out.gauge(lastBackup, float64(max(backup.Started.Unix(), 0)), target.Name)
		}
		out.findings(fleet.Ungroup(target.Findings...))
		for _, d := range target.Disks {
			if d.Size > 0 {
				out.gauge(diskSize, float64(d.Size), target.Name, d.RoleNames())
				out.gauge(diskFree, float64(d.Free), target.Name, d.RoleNames())
			}
		}
		if target.SharingGroup != nil {
			out.sharingGroup(target.Name, *target.SharingGroup)
		}
		for _, task := range target.Tasks {
			out.task(target.Name, task, now)
			for i, outcome := range fleet.Outcomes { // also zeros, so that increase() sees the first run
				runs[[2]string{task.Name, string(outcome)}] += task.Counters.Runs[i]
			}
		}
	}
	for _, state := range monitor.States {
		out.gauge(targetCount, states[state], string(state))
	}
	for labels, count := range runs {
		out.add(runCount, prometheus.CounterValue, float64(count), labels[:]...)
	}
}

// samples receives the values of one collection.
type samples struct {
	metrics   chan<- prometheus.Metric
	ofPlugins map[string]*prometheus.Desc // by name
}

func (s samples) findings(list []fleet.Finding) {
	counts := map[[4]string]float64{}
	for _, f := range list {
		counts[[4]string{f.Target, f.Task, string(f.Code), f.Severity.String()}]++
	}
	for labels, count := range counts {
		s.gauge(findings, count, labels[:]...)
	}
}

func (s samples) sharingGroup(target string, g fleet.SharingGroup) {
	for _, u := range g.Structures {
		s.gauge(structureUse, float64(u.UsedPercent)/100, target, u.Structure)
	}
	for _, u := range g.DataSets {
		s.gauge(dataSetUse, float64(u.UsedPercent)/100, target, u.Structure, u.Owner)
	}
}

func (s samples) task(target string, t fleet.Task, now time.Time) {
	s.gauge(lastSuccess, unixSeconds(t.LastSuccess), target, t.Name)
	s.add(freedBytes, prometheus.CounterValue, float64(t.Counters.BytesFreed), target, t.Name)
	if t.LastRun != nil {
		s.gauge(lastDuration, t.LastRun.Finished.Sub(t.LastRun.Started).Seconds(), target, t.Name)
	}
	if t.Measurements.LogSegments > 0 {
		s.gauge(logBytes, float64(t.Measurements.LogBytes), target, t.Name)
	}
	if space := t.Measurements.LogSpace; space != nil && space.Size > 0 {
		s.gauge(logSpaceUsed, space.Ratio(), target, t.Name)
	}
	for _, r := range t.Measurements.Readings {
		s.reading(target, t.Name, r, now)
	}
}

func (s samples) reading(target, task string, r fleet.Reading, now time.Time) {
	m := r.Metric
	name := "mqhk_" + m.Name
	for object, value := range r.Values {
		s.pluginGauge(name, m.Help, m, float64(value), target, task, object)
	}
	for owner, values := range r.ByOwner {
		for object, value := range values {
			s.pluginGauge(name, m.Help, m, value, target, task, object, owner)
		}
	}
	timestamp := name + "_timestamp_seconds"
	for object, at := range r.Times {
		s.pluginGauge(timestamp, m.Help, m, unixSeconds(at), target, task, object)
		s.pluginGauge(name+"_age_seconds", "Time since "+timestamp+".", m, unixSeconds(now)-unixSeconds(at), target, task, object)
	}
}

// pluginGauge adds a value of a plugin's metric. Prometheus drops the values of a name whose
// descriptions differ, so the first description counts, and no plugin can use a name of the agent.
func (s samples) pluginGauge(name, help string, m sdk.Metric, value float64, labels ...string) {
	if agentMetrics[name] {
		return
	}
	if s.ofPlugins[name] == nil {
		names := []string{"target", "task", m.Label, m.OwnerLabel}
		s.ofPlugins[name] = prometheus.NewDesc(name, help, names[:len(labels)], nil)
	}
	s.gauge(s.ofPlugins[name], value, labels...)
}

func (s samples) gauge(desc *prometheus.Desc, value float64, labels ...string) {
	s.add(desc, prometheus.GaugeValue, value, labels...)
}

func (s samples) add(desc *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
	// The only possible error is a label that is not UTF-8, which must not stop the agent.
	if metric, err := prometheus.NewConstMetric(desc, kind, value, labels...); err == nil {
		s.metrics <- metric
	}
}

// unixSeconds returns 0 for the zero time.
func unixSeconds(t time.Time) float64 { return float64(max(t.Unix(), 0)) }
