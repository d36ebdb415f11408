policy "a" {
  mode = "aply" # ERROR: invalid value for mode: "aply" is not valid; did you mean "apply"?
  schedule { # ERROR: missing cron
    timezone = "Europe/Berlni" # ERROR: unknown time zone: "Europe/Berlni" is not in the time zone database
  }
  schedule { # ERROR: duplicate schedule block: the first is at
    cron = "0 3 * * *"
  }

  task "journal" "a" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    schedule {
      cron            = "TZ=UTC" # ERROR: invalid schedule: no zone in the expression
      timezone        = "UTC"
    }
  }

  task "journal" "b" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    schedule {
      cron     = 0 # ERROR: cron must be a string, not a number
      timezone = "Local" # ERROR: unknown time zone
    }
  }

  task "journal" "c" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    schedule {
      cron     = "0 2 * * *"
      timezone = "" # ERROR: unknown time zone: "" is not in the time zone database: write Area/City, such as Europe/Berlin, or UTC
    }
  }

  task "journal" "d" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    schedule {
      cron     = "TZ=UTC 0 2 * * *" # ERROR: invalid schedule: no zone in the expression
      timezone = "Berlin"           # ERROR: unknown time zone
    }
  }

  task "journal" "e" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    schedule {
      cron     = "TZ=UTC 0 2 * * *" # ERROR: invalid schedule: no zone in the expression
      timezone = 2                  # ERROR: timezone must be a string, not a number
    }
  }
}
