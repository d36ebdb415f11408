# conservative: the recommended starting point.
#
# Keeps all log needed for a restart or for media recovery of any object.
# Only segments older than both recovery points are deleted. After any failure,
# recovery can begin without restoring anything.

policy "conservative" {
  description = "Keep all log needed for restart or media recovery."
  mode        = "plan" # a task changes something only with "apply"

  # A recovery window keeps the log of any data or page set backup that was started
  # within this time. With "0s", each backup needs a note; see docs/guides/backups.md.
  # Outside z/OS, no log is deleted until one of your policies sets this line.
  # recovery_window = "16d"

  schedule {
    cron     = "0 2 * * *" # minute, hour, day of month, month, day of week
    timezone = "UTC"       # your zone, such as "Europe/Berlin"
  }

  # The journal receivers of queue managers on IBM i.
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative" # keep from the older of the startup and media recovery entries

    # No recovery needs an older receiver, so it needs no save. With "defer", it
    # is kept until your backup job has saved it.
    unsaved = "delete"

    config {
      record_images = true # when the media recovery point lags and the images fit
    }
  }

  # The log extents of queue managers on Linux, AIX and Windows. Extents are
  # deleted only if qm.ini has LogManagement=Manual. Otherwise the queue manager
  # removes them itself, and this task only monitors them.
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative" # keep from the older of RECLOG and MEDIALOG

    # Eligible extents are not needed for recovery, and backup jobs do not cover them.
    # With LogManagement=Archive, add a store: the queue manager waits for archiving.
    unsaved = "delete"

    config {
      record_images = true # when the media recovery point lags and the images fit
    }
  }

  # The coupling facility structures of queue-sharing groups on z/OS. Checks that
  # RECOVER CFSTRUCT would work and backs up each hourly, as IBM advises. Backups run
  # on the group's backup_queue_manager; without that member, the task only checks
  # the backups that your own jobs take.
  task "cfbackup" "structures" {
    targets = ["zos/*"]

    config {
      interval = "1h"
    }

    schedule {
      cron = "0 * * * *"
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

  # The archive logs of these groups. The plan lists the data sets that no member
  # needs for recovery; --format script writes jobs that delete them. An apply
  # deletes them only if you add: allow = ["delete-archive-logs"]
  #
  # Set recovery_window to protect your page set backups. If you use notes instead,
  # set page_set_generations to the number of backups that you keep. With 2, mqhk
  # keeps the log of the newest two noted backups, and of one spare backup. With 0,
  # it keeps the log of every backup whose note has not ended.
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "conservative"
    unsaved  = "delete" # an archive log is already a copy of an active log

    config {
      page_set_generations = 0
    }
  }

  # FDC files older than 60 days, except the first of each probe ID, and trace files
  # older than 14 days. With a store, they are saved first.
  task "diagnostics" "diagnostics" {
    targets = ["ibmi/*", "multiplatforms/*"]
  }

  # The definitions, authority records and .ini files, whenever they have changed.
  # The newest 30 versions are kept; without a store, in the state directory.
  task "configbackup" "configuration" {
    targets = ["multiplatforms/*"]
  }
}
