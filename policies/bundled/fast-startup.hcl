# fast-startup: for systems that are short of space.
#
# Only the log needed for a restart stays on the system. Older segments are
# saved in the store and then deleted. A restart can still begin immediately.
# Media recovery, or a restart with a damaged startup object,
# first requires a restore from the store.

policy "fast-startup" {
  description = "Keep the log needed for restart; save older segments before deleting them."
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
    strategy = "fast-startup" # keep from the startup entry (AMQ7460)

    # Define this store: store "vault" { kind = "directory" path = ... }, each
    # argument on a line of its own. Mode "apply" requires it.
    store   = "vault"
    unsaved = "save" # delete only after a verified copy is in the store

    config {
      record_images = true # when the media recovery point lags and the images fit
    }
  }

  # The log extents of queue managers on Linux, AIX and Windows. Extents are
  # deleted only if qm.ini has LogManagement=Manual. With Archive, they are saved
  # and reported to the queue manager, which removes them. With Automatic or a
  # REPLICATED log, this task only monitors them.
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup" # keep from RECLOG

    store   = "vault"
    unsaved = "save"

    config {
      record_images = true # when the media recovery point lags and the images fit
    }
  }

  # CF structures of queue-sharing groups on z/OS. RECOVER reads every member's log
  # since the last backup; frequent backups keep that within the active logs.
  task "cfbackup" "structures" {
    targets = ["zos/*"]

    config {
      interval = "30m"
    }

    schedule {
      cron = "*/30 * * * *"
    }
  }

  # Shared message data sets: usage, remaining extents and a forecast. An apply
  # also raises DSBUFS when requests waited for a buffer, and sets DSEXPAND(YES) on
  # a data set that is 80% full.
  task "smdsexpand" "data-sets" {
    targets = ["zos/*"]

    config {
      alter_buffers = true
      alter_expand  = true
    }

    schedule {
      cron = "0 * * * *"
    }
  }

  # The archive logs of these groups. As under conservative, but eligible logs are
  # migrated by DFSMShsm (HMIGRATE) instead of deleted. A restart never needs a
  # migrated log. An apply migrates them only if you add:
  # allow = ["migrate-archive-logs"]
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "fast-startup"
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
