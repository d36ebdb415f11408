policy "a b" { # ERROR: invalid name
  task "journl" "x" { # ERROR: unknown plugin "journl": did you mean "journal"?
    targets  = ["ibmi"]        # ERROR: a pattern must be platform/name
    strategy = "conservative"
  }
  task "journal" "x/y" { # ERROR: invalid name
    targets  = ["imbi/*", "ibmi/QM?"] # ERROR: "imbi" is not a platform; did you mean "ibmi"? # ERROR: the only wildcard is *
    strategy = "conservative"
  }
  task "../journal" "z" { # ERROR: invalid name
    targets  = [] # ERROR: empty list: targets needs at least one element
    strategy = "conservative"
  }
}

policy "conservative.hcl" { # ERROR: looks like a file
  task "journal" "x" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    store    = "" # ERROR: invalid name: "": a name must have 1 to 64 letters, digits, dots, hyphens and underscores, and begin with a letter or digit
  }
}
