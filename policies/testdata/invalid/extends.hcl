store "tape" {
  kind = "external"
}

policy "typo" {
  extends = "conservativ" # ERROR: did you mean "conservative"?
  mode    = "live"        # ERROR: "live" is not valid
}

policy "second-hand" {
  extends = "typo" # ERROR: cannot extend "typo": only a bundled policy can be extended
}

policy "unquoted" {
  extends = conservative # ERROR: write it in quotes
}

policy "too-much" {
  extends = "conservative"
  margin  = 7    # ERROR: unknown argument: policy has no argument "margin"
  target  = []   # ERROR: did you mean "targets"?

  task "journal" "receivers" {}

  schedule {
    jitter = "5m"
  }
}

policy "twice" {
  extends = "conservative"
  mode    = "apply"

  schedule {
    mode     = "apply"        # ERROR: remove mode = "apply" from the schedule block; policy "twice" has mode = "apply" in line 32
    cron     = "TZ=UTC 0 * *" # ERROR: invalid schedule
    timezone = "Berlin"       # ERROR: unknown time zone
  }
}

policy "patterns" {
  extends = "conservative"
  targets = [
    "linux/*", # ERROR: "linux" is not a platform
    "x*/QM1",  # ERROR: "x*" is not a platform
    "zos",     # ERROR: write "zos/*"
    "QM?",     # ERROR: the only wildcard is *
    "",        # ERROR: a pattern must be platform/name
  ]
}

policy "nowhere" {
  extends = "conservative"
  targets = [] # ERROR: empty list: targets needs at least one element
  store   = "" # ERROR: invalid name: "": a name must have 1 to 64 letters, digits, dots, hyphens and underscores, and begin with a letter or digit
}

policy "inherited-store" {
  extends = "fast-startup" # ERROR: policy "fast-startup" saves to store "vault"; define it, or add store = "tape" to this policy
}

policy "wrong-store" {
  extends = "fast-startup"
  store   = "tap" # ERROR: did you mean "tape"?
}

policy "aggressive" {
  extends = "conservative"
}

policy "ambiguous" {
  extends = "aggressive" # ERROR: the policy at testdata/invalid/extends.hcl:67:8 replaces the bundled one
  store   = "tape"
}

policy "no-base" {
  store = "tape" # ERROR: only together with extends; set it in each task

  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
}
