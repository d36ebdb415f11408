# Alert rules for mqhk; see docs/guides/monitoring.md. They work for /metrics and for
# --metrics-file, and only MqhkScrapeFailed depends on a job name.
#
# The rules keep the instance label, because queue managers on different hosts may have
# the same name. Agents that share a ledger each raise the alerts for its targets: group
# them by alertname, target and task in Alertmanager.
groups:
  - name: mqhk-agent
    rules:
      # A stopped agent exports nothing over HTTP, and leaves an old metrics file behind.
      - alert: MqhkAgentDown
        expr: time() - max_over_time(mqhk_last_collection_timestamp_seconds[7d]) > 300
        labels: {severity: critical}
        annotations:
          summary: The mqhk agent on {{ $labels.instance }} has produced no metrics for 5 minutes.
          description: Run "mqhk status" on that host, and read the agent's log.

      # MqhkAgentDown ends after seven days for an agent that is scraped over HTTP. This
      # rule does not end. It needs a scrape job whose name contains "mqhk".
      - alert: MqhkScrapeFailed
        expr: up{job=~".*mqhk.*"} == 0
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape the mqhk agent on {{ $labels.instance }}.
          description: Run "mqhk status" on that host, and check the agent's --listen.

      - alert: MqhkMetricsAbsent
        expr: absent(mqhk_build_info)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Prometheus receives no metrics from any mqhk agent.
          description: Check the scrape configuration, and the agent's --listen or --metrics-file.

  - name: mqhk-health
    rules:
      # This includes failed and overdue runs, a stopped queue manager and, without a target,
      # the problems of the agent. The delay lets the default retries finish.
      - alert: MqhkCriticalFinding
        expr: sum without (task, code) (mqhk_findings{severity="critical"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: mqhk has a critical finding about {{ or $labels.target "the agent" }}.
          description: Run "mqhk status" on {{ $labels.instance }} to see the finding and its remedy.

      # mqhk lacks recent evidence that a target is healthy. For example, the target has left
      # the configuration, the watch no longer checks it, or it may not be recoverable.
      - alert: MqhkNoEvidence
        expr: sum without (task, code) (mqhk_findings{code="no-evidence"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: mqhk cannot show that {{ $labels.target }} is healthy.
          description: Run "mqhk status" on {{ $labels.instance }} to see which evidence is missing.

      - alert: MqhkLogFilesystemFilling
        expr: mqhk_log_filesystem_used_ratio > 0.85
        labels: {severity: warning}
        annotations:
          summary: The log file system or ASP of {{ $labels.target }} is {{ $value | humanizePercentage }} full.
          description: Run "mqhk plan --target {{ $labels.target }} --need SIZE" to see how to free space.

      # The age is known only as of the last run, so this limit suits a daily task. Lower it
      # if the task runs more often.
      - alert: MqhkCFBackupOld
        expr: mqhk_cf_backup_age_seconds > 26 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The last backup of structure {{ $labels.structure }} in {{ $labels.target }} is {{ $value | humanizeDuration }} old.
          description: RECOVER CFSTRUCT must read all log written since then. Check task {{ $labels.task }}.

      - alert: MqhkSMDSExtentsLow
        expr: mqhk_smds_extents_left < 10
        labels: {severity: warning}
        annotations:
          summary: A shared message data set of {{ $labels.structure }} in {{ $labels.target }} can add only {{ $value }} more extents.
          description: Run "mqhk plan --target {{ $labels.target }}" to see the data set and its forecast.

      # A data set expands at 90%, which takes a minute or two. One that stays there cannot expand.
      - alert: MqhkSMDSFilling
        expr: mqhk_smds_used_ratio >= 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The shared message data set {{ $labels.structure }}/{{ $labels.owner }} in {{ $labels.target }} is {{ $value | humanizePercentage }} full.
          description: Run "mqhk status {{ $labels.target }}" to see why it does not expand.

      # Up to 90%, the offload rules and storage class memory relieve a structure.
      - alert: MqhkCFStructureFilling
        expr: mqhk_cf_structure_used_ratio > 0.9
        labels: {severity: warning}
        annotations:
          summary: Structure {{ $labels.structure }} in {{ $labels.target }} is {{ $value | humanizePercentage }} full.
          description: Drain its queues, or enlarge it. At 100%, puts fail with reason 2192.
