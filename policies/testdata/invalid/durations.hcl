# Invalid durations in a file without syntax errors.
policy "a" {
  schedule {
    cron            = "0 2 * * *"
    timezone        = "UTC"
    jitter          = 30      # ERROR: missing unit: a duration must be a string with a unit
    timeout         = "30"    # ERROR: missing unit: a duration must be a string with a unit
    catch_up_within = "-5m"   # ERROR: must not be negative
  }

  task "journal" "a" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    min_age  = "" # ERROR: invalid duration: duration "": empty
  }

  task "journal" "b" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    min_age  = "1.5h" # ERROR: fractions are not allowed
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
    min_age  = "3M" # ERROR: unit "M" is not known: write "m"
    schedule {
      cron     = "0 2 * * *"
      timezone = "UTC"
      jitter   = "1m1h" # ERROR: unit "h" comes twice or after a smaller one
      timeout  = true   # ERROR: wrong type: a duration must be a string
    }
  }
}
