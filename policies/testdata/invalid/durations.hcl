# Invalid durations in a file without syntax errors.
policy "a" {
  schedule {
    cron            = "0 2 * * *"
    timezone        = "UTC"
    jitter          = 30      # ERROR: missing unit: a duration must be a string with a unit
    timeout         = "30"    # ERROR: missing unit: a duration must be a string with a unit
    catch_up_within = "-5m"   # ERROR: invalid duration: duration "-5m": write a positive integer and one of the units w, d, h, m, s, ms
  }

  task "journal" "a" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    recovery_window  = "" # ERROR: invalid duration: duration "": write a positive integer and one of the units w, d, h, m, s, ms
  }

  task "journal" "b" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    recovery_window  = "1.5h" # ERROR: fractions are not allowed
    schedule {
      cron            = "0 2 * * *"
      timezone        = "UTC"
      jitter          = "25h"                  # ERROR: jitter must be between 0s and 1d
      timeout         = "99999999999999999999w" # ERROR: too large
      catch_up_within = "15250w3d"             # ERROR: too large
    }
  }

  task "journal" "c" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    recovery_window  = "3M" # ERROR: invalid duration: duration "3M": unit "M" is unknown or out of order: use w, d, h, m, s, ms
    schedule {
      cron     = "0 2 * * *"
      timezone = "UTC"
      jitter   = "1m1h" # ERROR: invalid duration: duration "1m1h": unit "h" is unknown or out of order: use w, d, h, m, s, ms
      timeout  = true   # ERROR: missing unit: a duration must be a string with a unit: write "30s", "30m", "30h" or "30d"
    }
  }
}
