policy "a" {
  task "journal" "x" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    config {
      record_imags  = true     # ERROR: unknown setting: config has no setting "record_imags"; did you mean "record_images"?
      record_images = "yes"    # ERROR: record_images must be a bool, not a string
      image_within  = 30       # ERROR: missing unit: a duration must be a string with a unit
      space         = 16       # ERROR: missing unit: a size must be a string with a unit
      level         = 11       # ERROR: out of range: level must be between 1 and 9
      when          = "often"  # ERROR: invalid value for when: "often" is not valid
      objects       = "A"      # ERROR: objects must be a list of strings, not a string
      password      = "hunter2" # ERROR: password is a secret and must not be written in the file
      unknowable    = env("MQHK_TEST_PASSWORD") # ERROR: unknown setting
    }
  }
  task "journal" "y" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    config {
      image_within = "10s"  # ERROR: out of range: image_within must be between 30s and 2h
      space        = "16 M" # ERROR: invalid size: size "16 M": unit " M" is unknown or out of order: use TiB, GiB, MiB, KiB, TB, GB, MB, KB, B
      level        = "1"    # ERROR: level must be a number, not a string
    }
  }
  task "strict" "z" { # ERROR: missing library: required in config: the library
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
  task "strict" "zz" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    config { # ERROR: missing library: required in config
    }
  }
}
