queue_manager "QM1" {
  platform = "multiplatforms"
  zone     = "UTC"
  connection "sim" { path = "estate" }
  planned_stop { from = "22:00" } # ERROR: incomplete planned stop
  planned_stop {
    days     = ["sun"]
    timezone = "Berlin" # ERROR: unknown time zone
    members  = ["QM1"]  # ERROR: not a member
  }
}

sharing_group "QSG1" { # ERROR: planned stop never ends
  members = ["QM01", "QM02"]
  zone    = "UTC"
  connection "sim" { path = "estate" }
  planned_stop { days = ["sat", "sun"] }
  planned_stop {
    days    = ["mon", "tue", "wed", "thu", "fri"]
    members = ["QM02", "QM03"] # ERROR: not a member
  }
}
