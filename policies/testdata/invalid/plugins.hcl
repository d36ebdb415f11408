plugins "mine" { # ERROR: wrong number of labels: write plugins { ..
}

plugins {
  directory = ""   # ERROR: invalid path: omit directory if only built-in plugins are used
  timeout   = "2d" # ERROR: out of range: timeout must be between 1s and 1d
  timeuot   = "1h" # ERROR: unknown argument: plugins has no argument "timeuot"; did you mean "timeout"?
}

plugins { # ERROR: duplicate plugins block: the first is at
}
