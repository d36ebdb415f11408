store "vault" {
  kind = "external"
}

policy "a" {
  extends = "conservative"
  store_task "prun" { # ERROR: unknown operation "prun": did you mean "prune"?
    schedule {
      cron     = "@weekly"
      timezone = "UTC"
    }
  }
  store_task "prune" { # ERROR: unknown store "valt"
    store = "valt"
    schedule {
      cron     = "@weekly"
      timezone = "UTC"
      trigger { used_percent = 85 } # ERROR: misplaced trigger
    }
  }
  store_task "prune" { # ERROR: task defined twice # ERROR: unknown store "valt": did you mean "vault"?
    store = "valt"
    schedule {
      cron     = "@daily"
      timezone = "UTC"
    }
  }
}

policy "unscheduled" {
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
  store_task "verify" {} # ERROR: missing schedule block
}
