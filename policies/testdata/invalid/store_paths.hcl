store "a" { # ERROR: missing path: specify the directory for the fetched save files
  kind = "savf"
}

store "b" { # ERROR: missing path: specify the directory for the manifests
  kind = "command"
}

store "c" {
  kind = "external"
  path = "/vault" # ERROR: an external store has no path: the site's own backups hold the copies
}

store "d" {
  kind = "savf"
  path = "" # ERROR: a path must not be empty
}
