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
    targets  = [] # ERROR: name at least one pattern
    strategy = "conservative"
  }
}

policy "conservative.hcl" { # ERROR: looks like a file
  task "journal" "x" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    store    = "" # ERROR: omit store
  }
}
