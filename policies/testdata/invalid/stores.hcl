store "a" { # ERROR: missing path: Directory of the copies
  kind           = "directory"
}

store "b" { # ERROR: missing kind
}

store "c" {
  kind            = "tape" # ERROR: invalid value for kind: "tape" is not valid
  same_filesystem = "yes"  # ERROR: same_filesystem must be a bool, not a string
}

store "../d" { # ERROR: invalid name
  kind = "external"
}

policy "p" {
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    store    = "A"    # ERROR: unknown store "A": did you mean "a"?
  }
  task "journal" "two" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    unsaved  = "save" # ERROR: missing store
  }
}
