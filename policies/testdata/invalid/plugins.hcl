plugins "mine" { # ERROR: unexpected label: plugins takes no label
}

plugins {
  directory   = ""     # ERROR: invalid path: omit directory if only built-in plugins are used
  start_limit = 10     # ERROR: missing unit
  call_limit  = "2d"   # ERROR: out of range: call_limit must be between 1s and 1d
  stop_limit  = "10ms" # ERROR: out of range: stop_limit must be between 100ms and 1m
  memory      = 2      # ERROR: missing unit: a size must be a string with a unit
  questions   = 0      # ERROR: out of range: questions must be between 1 and 100000000
  message     = "1KiB" # ERROR: out of range: message must be between 1MiB and 256MiB
  plan        = "1PiB" # ERROR: invalid size
  log_rate    = "many" # ERROR: wrong type: log_rate must be a number, not a string
  memroy      = "2GiB" # ERROR: unknown argument: plugins has no argument "memroy"; did you mean "memory"?
}

plugins { # ERROR: duplicate plugins block: the first is at
}
