# The policies of the self-test. The task "diagnostics" is only planned, because it would
# delete in directories that all queue managers of the host share.

store "vault" {
  kind     = "directory"
  path     = "vault"
  compress = true

  same_filesystem = true
}

policy "with-images" {
  extends = "conservative"
  store   = "vault"

  recovery_window = "0s"

  task "diagnostics" "diagnostics" { enabled = false }
  task "configbackup" "configuration" { enabled = false }
}

# The next two record no images, which would leave no old extent for a recovery to need.
policy "keep-media" {
  extends = "conservative"
  store   = "vault"

  recovery_window = "0s"

  task "diagnostics" "diagnostics" { enabled = false }
  task "configbackup" "configuration" { enabled = false }
  task "archive" "extents" {
    config { record_images = false }
  }
}

policy "keep-restart" {
  extends = "fast-startup"

  recovery_window = "0s"

  task "diagnostics" "diagnostics" { enabled = false }
  task "configbackup" "configuration" { enabled = false }
  task "archive" "extents" {
    config { record_images = false }
  }
}

policy "configuration" {
  task "configbackup" "configuration" {
    targets = ["multiplatforms/*"]
    store   = "vault"
  }
}

policy "files" {
  task "diagnostics" "diagnostics" {
    targets = ["multiplatforms/*"]
  }
}
