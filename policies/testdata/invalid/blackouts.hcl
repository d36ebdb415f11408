policy "windows" {
  extends = "conservative"
  schedule {
    blackout {} # ERROR: incomplete blackout
    blackout { from = "22:00" } # ERROR: incomplete blackout
    blackout { days = ["sat", "sunday"] } # ERROR: unknown day
    blackout { days = [] } # ERROR: empty list: days needs at least one element
    blackout {
      from = "10pm" # ERROR: invalid time
      to   = "06:00"
    }
    blackout {
      from = "22:00"
      to   = "2026-12-31" # ERROR: invalid time
    }
    blackout {
      from = "22:00"
      to   = "22:00" # ERROR: empty blackout
    }
    blackout {
      from = "2026-12-20"
      to   = "2026-02-30" # ERROR: invalid date
    }
    blackout {
      from = "2026-12-20"
      to   = "2026-01-03" # ERROR: empty blackout
    }
    blackout {
      days = ["sat"] # ERROR: days with dates
      from = "2026-12-20"
      to   = "2027-01-03"
    }
  }
}
