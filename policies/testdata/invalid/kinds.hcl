policy "a" {
  description = 7 # ERROR: description must be a string, not a number

  task "journal" "receivers" {
    targets     = "ibmi/*"     # ERROR: wrong type: targets must be a list of strings, not a string
    strategy    = conservative # ERROR: write it in quotes: "conservative"
    store       = true         # ERROR: store must be a string, not a bool
    margin      = "1"          # ERROR: margin must be a number, not a string
    keep_newest = -1           # ERROR: keep_newest must be between 0 and 100000
    unsaved     = null         # ERROR: null is not a value

    limits {
      max_deletes = 0   # ERROR: max_deletes must be between 1 and 1000000
      max_percent = 101 # ERROR: max_percent must be between 1 and 100
    }
  }

  task "journal" "expressions" {
    targets  = ["ibmi/*", 7, ["x"]] # ERROR: a list element must be a string, not a number # ERROR: a list element must be a string, not a list
    strategy = "${"conservative"}"  # ERROR: interpolation is not supported
    store    = "va${"u"}lt"         # ERROR: interpolation is not supported
    margin   = 1 + 1                # ERROR: operators are not supported
    recovery_window  = upper("1h")          # ERROR: unknown function "upper": expected one of env, file
    unsaved  = true ? "save" : "x"  # ERROR: operators are not supported

    limits {
      max_deletes = 1.5                  # ERROR: not an integer
      max_percent = 99999999999999999999 # ERROR: not an integer
    }
    config {
      record_images = { a = 1 } # ERROR: not a plain value
    }
  }
}

policy "words" {
  task "journal" "receivers" {
    targets     = ibmi         # ERROR: not a plain value: targets must be a list of strings
    strategy    = conservative # ERROR: write it in quotes: "conservative"
    keep_newest = three        # ERROR: not a plain value: keep_newest must be a number
    recovery_window     = week         # ERROR: a duration must be a string with a unit

    limits {
      max_deletes = few # ERROR: not a plain value: max_deletes must be a number
    }
    config {
      level = high # ERROR: write a string in quotes, or a number in digits
    }
  }
}

store "words" {
  kind            = "external"
  same_filesystem = yes # ERROR: same_filesystem must be true or false
}
