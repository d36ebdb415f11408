store "a" { # ERROR: missing path: Directory of the copies
  kind = "savf"
}

store "b" { # ERROR: missing path: Directory of the copies
  kind = "command"
}

store "c" {
  kind = "external"
  path = "/vault" # ERROR: invalid path: an external store has no path
}

store "d" {
  kind = "savf"
  path = "" # ERROR: a path must not be empty
}
