policy "values" {
  extends = "conservative"
  schedule {
    trigger {
      used_percent = 101   # ERROR: out of range
      check_every  = "10s" # ERROR: out of range
    }
  }
}

policy "only-zos" {
  extends = "conservative"
  targets = ["zos/*"]
  schedule {
    trigger { used_percent = 85 } # ERROR: trigger not supported on z/OS: z/OS has no log file system or ASP to check
  }
  store_task "verify" { # ERROR: store_task not supported on z/OS
    schedule {
      cron     = "@weekly"
      timezone = "UTC"
    }
  }
}
