polcy "a" { # ERROR: unknown block: a file has no block "polcy"; did you mean "policy"?
}

timeout = "1h" # ERROR: unknown argument: a file has no argument "timeout"; none is defined

policy "b" { # ERROR: missing task block
  descripton = "x" # ERROR: did you mean "description"?
  task = "x"       # ERROR: not an argument: task is a block
}

policy "c" {
  description {} # ERROR: not a block: description is an argument

  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservtive" # ERROR: invalid value for strategy: "conservtive" is not valid; did you mean "conservative"?
    stratgey = "x"           # ERROR: did you mean "strategy"?
    unsaved  = "keep"        # ERROR: expected one of defer, delete, save
    colour   = "red"         # ERROR: task has no argument "colour"; expected one of
    limit {                  # ERROR: task has no block "limit"; did you mean "limits"?
      max_deletes = 1
    }
  }
}

policy "d" "e" { # ERROR: wrong number of labels: write policy "NAME" { ..
}

policy "f" {
  task "journal" { # ERROR: wrong number of labels: write task "PLUGIN" "NAME" { ..
  }
  task "journal" "receivers" { # ERROR: missing targets # ERROR: missing strategy # ERROR: missing targets: Target patterns
    limits "x" {               # ERROR: wrong number of labels: write limits { ..
    }
  }
}
