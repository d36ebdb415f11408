queue_manager "QM1-0" {
  name     = "QM1"
  platform = "multiplatforms"
  connection "local" {}
}

queue_manager "BUSY" {
  platform = "multiplatforms"
  connection "local" {}
}

sharing_group "QSG1" {
  members = ["QM01"]
  connection "local" {}
}

policy "labels" {
  extends = "conservative"
  target "BU*" {}                 # ERROR: invalid label
  target "multiplatforms/BUSY" {} # ERROR: invalid label
  target "BUSY" {}
  target "BUSY" {} # ERROR: target block defined twice
  target {}        # ERROR: wrong number of labels
}

policy "contents" {
  extends = "conservative"
  task "diagnostics" "diagnostics" { enabled = false }

  target "BUSY" {
    targets = ["BUSY"] # ERROR: unknown argument
    schedule {}        # ERROR: unknown block
    task "archive" "extents" {
      targets = ["multiplatforms/BUSY"] # ERROR: misplaced argument
      exclude = ["QM1-0"]               # ERROR: misplaced argument
      schedule { cron = "0 5 * * *" }   # ERROR: misplaced block
    }
    task "archive" "extents" {}                         # ERROR: task defined twice
    task "archive" "more" {}                            # ERROR: no such task to change
    task "journal" "configuration" {}                   # ERROR: no such task to change
    task "diagnostics" "diagnostics" { enabled = true } # ERROR: cannot add a task
  }
}

policy "results" {
  mode = "apply"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }

  target "BUSY" {
    task "archive" "extents" { # ERROR: missing store
      strategy = "fast-startup"
    }
  }
  target "QM1-0" {
    task "archive" "extents" { # ERROR: missing store
      unsaved = "save" # ERROR: needs a store
    }
  }
}
