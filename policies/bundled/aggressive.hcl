# aggressive: the least log on the system, and the slowest recovery.
#
# On IBM i, only the attached receiver is kept. All others are saved in the store
# and then deleted. After any failure, even for a plain restart, the required
# receivers must be restored from the store before the queue manager can start.

policy "aggressive" {
  description = "Keep the least log that the platform allows; save the rest before deleting it."
  mode        = "plan" # a task changes something only with "apply"

  # A recovery window keeps the log of any data or page set backup that was started
  # within this time. With "0s", each backup needs a note; see docs/guides/backups.md.
  # Outside z/OS, no log is deleted until one of your policies sets this line.
  # recovery_window = "16d"

  schedule {
    cron     = "0 2 * * *"
    timezone = "UTC"
  }

  # The journal receivers of queue managers on IBM i.
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "aggressive" # keep only the attached receiver
    store    = "vault"
    unsaved  = "save"

    config {
      record_images = true # when the media recovery point lags and the images fit
    }
  }

  # The log extents of queue managers on Linux, AIX and Windows. A running queue
  # manager needs its restart log in the log directory, so this is fast-startup
  # with media images in every run in which they can free an extent.
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup"
    store    = "vault"
    unsaved  = "save"

    config {
      record_images      = true
      images_when_behind = 1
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
      cron = "0 */12 * * *"
    }
  }

  # Shared message data sets: usage, remaining extents and a forecast. This task
  # only advises; it changes nothing.
  task "smdsexpand" "data-sets" {
    targets = ["zos/*"]

    schedule {
      cron = "0 * * * *"
    }
  }

  # The archive logs of these groups. Logs needed for recovery are kept even under
  # this strategy, because mqhk does not save them on z/OS. The log of a page set
  # backup is kept if the backup is in the recovery window or has a note. No log is
  # kept for a spare backup. An apply deletes logs only if you add:
  # allow = ["delete-archive-logs"]
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "aggressive"
    unsaved  = "delete" # an archive log is already a copy of an active log

    config {
      page_set_generations = 0
    }
  }

  # FDC files older than 60 days, except the first of each probe ID, and trace files
  # older than 14 days. They are saved in the store first.
  task "diagnostics" "diagnostics" {
    targets = ["ibmi/*", "multiplatforms/*"]
    store   = "vault"
  }

  # The definitions, authority records and .ini files, whenever they have changed.
  # The newest 30 versions are kept.
  task "configbackup" "configuration" {
    targets = ["multiplatforms/*"]
    store   = "vault"
  }

  # Deletes a copy when no recovery, recovery window, hold or note has needed it for
  # the store's grace period.
  store_task "prune" {}
}
