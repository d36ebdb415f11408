store "a" { # ERROR: missing path: Directory of the copies
  kind = "directory"
}

store "b" { # ERROR: missing path: Directory of the copies
  kind = "command"
}

store "c" {
  kind = "external"
  path = "/vault" # ERROR: invalid path: an external store has no path
}

store "d" {
  kind = "directory"
  path = "" # ERROR: a path must not be empty
}
