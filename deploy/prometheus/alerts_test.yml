# Run with: promtool test rules alerts_test.yml
#
# Time starts at 0. Each rule has a series that fires and one that does not.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: agent down
    interval: 1m
    input_series:
      - {series: 'mqhk_last_collection_timestamp_seconds{instance="healthy"}', values: 0+60x60}
      - {series: 'mqhk_last_collection_timestamp_seconds{instance="http"}', values: 0+60x10 stale}
      - {series: 'mqhk_last_collection_timestamp_seconds{instance="file"}', values: 0+60x10 600x49}
      - {series: 'mqhk_build_info{instance="http"}', values: 1x10 stale}
    promql_expr_test:
      - {eval_time: 14m, expr: 'ALERTS{alertstate="firing"}', exp_samples: []}
      - eval_time: 1h
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MqhkAgentDown", instance="http"}', value: 1}
          - {labels: '{alertname="MqhkAgentDown", instance="file"}', value: 1}
          - {labels: '{alertname="MqhkMetricsAbsent"}', value: 1}

  - name: an agent that was never scraped, while another reports
    interval: 1m
    input_series:
      - {series: 'mqhk_build_info{instance="healthy"}', values: 1x70}
      - {series: 'up{job="mqhk", instance="healthy"}', values: 1x70}
      - {series: 'up{job="mqhk", instance="down"}', values: 0x70}
      - {series: 'up{job="other", instance="unrelated"}', values: 0x70}
    promql_expr_test:
      - eval_time: 70m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MqhkScrapeFailed", instance="down"}', value: 1}

  - name: findings
    interval: 1m
    input_series:
      - {series: mqhk_build_info, values: 1x30}
      - {series: 'mqhk_findings{code="config-invalid", severity="critical"}', values: 1x30}
      - {series: 'mqhk_findings{target="BAD", code="disk-filling", severity="critical"}', values: 1x27 stale}
      - {series: 'mqhk_findings{target="BAD", code="no-response", severity="critical"}', values: _x28 1 1 1}
      - {series: 'mqhk_findings{target="RETRYING", code="task-failed", severity="critical"}', values: _x28 1 1 1}
      - {series: 'mqhk_findings{target="GOOD", code="not-saved", severity="warning"}', values: 3x30}
      - {series: 'mqhk_findings{target="DROPPED", code="no-evidence", severity="warning"}', values: 1x30}
    promql_expr_test:
      - eval_time: 30m
        expr: count by (alertname, target) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MqhkCriticalFinding"}', value: 1}
          - {labels: '{alertname="MqhkCriticalFinding", target="BAD"}', value: 1}
          - {labels: '{alertname="MqhkNoEvidence", target="DROPPED"}', value: 1}

  - name: measurements
    interval: 1m
    input_series:
      - {series: 'mqhk_log_filesystem_used_ratio{target="QM1"}', values: 0.9x30}
      - {series: 'mqhk_log_filesystem_used_ratio{target="QM2"}', values: 0.8x30}
      - {series: 'mqhk_cf_backup_age_seconds{target="QSG1", task="night/cf", structure="APP1"}', values: 97200+60x30}
      - {series: 'mqhk_cf_backup_age_seconds{target="QSG1", task="night/cf", structure="APP2"}', values: 86400+60x30}
      - {series: 'mqhk_smds_extents_left{target="QSG1", structure="APP1"}', values: 9x30}
      - {series: 'mqhk_smds_extents_left{target="QSG1", structure="APP2"}', values: 10x30}
      - {series: 'mqhk_smds_used_ratio{target="QSG1", structure="APP1", owner="QM01"}', values: 0.93x30}
      - {series: 'mqhk_smds_used_ratio{target="QSG1", structure="APP1", owner="QM02"}', values: 0.85x24 0.93x5}
      - {series: 'mqhk_cf_structure_used_ratio{target="QSG1", structure="APP1"}', values: 0.91x30}
      - {series: 'mqhk_cf_structure_used_ratio{target="QSG1", structure="APP2"}', values: 0.9x30}
    alert_rule_test:
      - eval_time: 30m
        alertname: MqhkLogFilesystemFilling
        exp_alerts:
          - exp_labels: {severity: warning, target: QM1}
            exp_annotations:
              summary: The log file system or ASP of QM1 is 90% full.
              description: Run "mqhk plan --target QM1 --need SIZE" to see how to free space.
      - eval_time: 30m
        alertname: MqhkCFBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, target: QSG1, task: night/cf, structure: APP1}
            exp_annotations:
              summary: The last backup of structure APP1 in QSG1 is 1d 3h 30m 0s old.
              description: RECOVER CFSTRUCT must read all log written since then. Check task night/cf.
      - eval_time: 30m
        alertname: MqhkSMDSExtentsLow
        exp_alerts:
          - exp_labels: {severity: warning, target: QSG1, structure: APP1}
            exp_annotations:
              summary: A shared message data set of APP1 in QSG1 can add only 9 more extents.
              description: Run "mqhk plan --target QSG1" to see the data set and its forecast.
      - eval_time: 30m
        alertname: MqhkSMDSFilling
        exp_alerts:
          - exp_labels: {severity: warning, target: QSG1, structure: APP1, owner: QM01}
            exp_annotations:
              summary: The shared message data set APP1/QM01 in QSG1 is 93% full.
              description: Run "mqhk status QSG1" to see why it does not expand.
      - eval_time: 30m
        alertname: MqhkCFStructureFilling
        exp_alerts:
          - exp_labels: {severity: warning, target: QSG1, structure: APP1}
            exp_annotations:
              summary: Structure APP1 in QSG1 is 91% full.
              description: Drain its queues, or enlarge it. At 100%, puts fail with reason 2192.
