# The configuration of "mqhk demo".

queue_manager "ORDERS" {
  platform = "ibmi"
  zone     = "Europe/Berlin"

  connection "sim" {
    estate = "../estate"
  }
}

queue_manager "PAYMENTS" {
  platform = "multiplatforms"
  zone     = "Europe/Berlin"

  connection "sim" {
    estate = "../estate"
  }
}

sharing_group "QSG1" {
  members              = ["QM01", "QM02", "QMBK"]
  backup_queue_manager = "QMBK"
  zone                 = "Europe/Berlin"

  connection "sim" {
    estate = "../estate"
  }
}

store "receivers" {
  kind    = "directory"
  library = "MQVAULT"
  path    = "../stores/receivers"
}

store "extents" {
  kind = "directory"
  path = "../stores/extents"
}

policy "demo" {
  description = "One task for each plugin and platform."
  mode        = "apply"

  # The demo rolls no backup forward without a note.
  recovery_window = "0s"

  schedule {
    cron     = "0 2 * * *"
    timezone = "Europe/Berlin"
  }

  # IBM i: record media images, then save and delete the receivers that neither
  # a restart nor a media recovery needs.
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    store    = "receivers"
    unsaved  = "save"

    config {
      record_images = true
    }
  }

  # Linux: keep the extents that a restart needs and move the others to the store.
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup"
    store    = "extents"
    unsaved  = "save"
  }

  # Linux: delete old FDC and trace files, and save the configuration if it has changed.
  task "diagnostics" "diagnostics" {
    targets = ["multiplatforms/*"]
    store   = "extents"
  }

  task "configbackup" "configuration" {
    targets = ["multiplatforms/*"]
  }

  # z/OS: delete the archive logs that no restart, structure recovery or page set
  # recovery needs.
  task "archive" "archive-logs" {
    targets  = ["zos/*"]
    strategy = "aggressive"
    unsaved  = "delete"
    allow    = ["delete", "delete-archive-logs", "alert"]

    config {
      page_set_generations = 1
      structure_interval   = "12h"
    }
  }

  # z/OS: back up the structures on the dedicated member. IBM advises an hourly
  # backup; the demo takes fewer to keep its output short.
  task "cfbackup" "structures" {
    targets = ["zos/*"]

    config {
      interval = "12h"
    }

    schedule {
      cron = "0 1,13 * * *"
    }
  }

  # z/OS: monitor the shared message data sets and let full ones expand.
  task "smdsexpand" "data-sets" {
    targets = ["zos/*"]

    config {
      alter_expand = true
    }

    schedule {
      cron = "0 4-20/8 * * *"
    }
  }
}
