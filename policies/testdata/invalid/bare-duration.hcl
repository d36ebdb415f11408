# A bare number is an error: a duration must be a string with a unit.
policy "a" {
  schedule {
    cron            = "0 2 * * *"
    timezone        = "UTC"
    jitter          = 30    # ERROR: missing unit: a duration must be a string with a unit
    timeout         = "30"  # ERROR: missing unit: a duration must be a string with a unit
    catch_up_within = "-5m" # ERROR: invalid duration: duration "-5m": write a positive integer and one of the units w, d, h, m, s, ms
  }

  task "journal" "a" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    recovery_window  = 30m # ERROR: missing newline after argument # ERROR: missing unit
  }
}
