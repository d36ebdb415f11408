# aggressive: the least log on the system, and the slowest recovery.
#
# Only the current segment is kept. All others are saved in the store and then
# deleted. After any failure, even for a plain restart, the required segments
# must be restored from the store before the queue manager can start.

policy "aggressive" {
  description = "Keep only the current segment; save all others before deleting them."

  schedule {
    cron     = "0 2 * * *"
    timezone = "UTC"
    mode     = "plan"
  }

  # The journal receivers of queue managers on IBM i.
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "aggressive" # keep only the attached receiver
    store    = "vault"
    unsaved  = "save"

    # No max_percent: this strategy is meant to delete nearly every receiver.
    limits {
      max_deletes = 500
    }
  }

  # The log extents of queue managers on Linux, AIX and Windows. Deletions are
  # only reported, never applied: a running queue manager needs all of its restart
  # log in the log directory. With LogManagement=Archive, extents are saved and
  # reported as archived, as under every strategy.
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "aggressive"
    store    = "vault"
    unsaved  = "save"

    limits {
      max_deletes = 500
    }
  }

  # CF structures of queue-sharing groups on z/OS. Two backups a day write little
  # log and keep every backup under 24 hours old. RECOVER CFSTRUCT reads up to
  # 12 hours of every member's log.
  task "cfbackup" "structures" {
    targets = ["zos/*"]

    config {
      interval = "12h"
    }

    schedule {
      cron     = "0 */12 * * *"
      timezone = "UTC"
      mode     = "plan"
    }
  }

  # Shared message data sets: usage, remaining extents and a forecast. This task
  # only advises; it changes nothing.
  task "smdsexpand" "data-sets" {
    targets = ["zos/*"]

    schedule {
      cron     = "0 * * * *"
      timezone = "UTC"
      mode     = "plan"
    }
  }

  # The archive logs of these groups. Logs needed for recovery are kept even under
  # this strategy, because mqhk does not save them on z/OS. Only retained page set
  # backups count, with no spare. An apply run deletes logs only if you add:
  # allow = ["delete-archive-logs"]
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "aggressive"
    unsaved  = "delete" # an archive log is already a copy of an active log

    config {
      page_set_generations = 0
    }

    limits {
      max_deletes = 500 # per member
    }
  }
}
