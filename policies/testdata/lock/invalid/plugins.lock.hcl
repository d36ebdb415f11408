owner = "me" # ERROR: unknown argument: a lock file has no argument "owner"

plugin "fdc" {
  version  = "1.0.0"
  protocol = 1
  file "linux/amd64" {
    sha256 = "615D58B0995DDE7791CEF922A0B29F7BC0B56322A9DF5E315AFB657467D806B3" # ERROR: invalid SHA-256: want 64 lower-case hexadecimal digits
  }
  file "linux/arm64" {
    sha256 = "15d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3" # ERROR: invalid SHA-256: want 64 lower-case hexadecimal digits
  }
  file "linux/arm64" { # ERROR: file defined twice: the first file "linux/arm64" is at testdata/lock/invalid/plugins.lock.hcl:9:3
    sha256 = "615d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3"
  }
  file "linux/s390x" {
    sha256 = "sha256:0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3" # ERROR: invalid SHA-256: want 64 lower-case hexadecimal digits
  }
  file "Linux" { # ERROR: invalid platform: "Linux": a platform must be GOOS/GOARCH
    sha256 = "615d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3"
  }
  file "aix/ppc64" { # ERROR: missing sha256: SHA-256 of the executable, as 64 lower-case hexadecimal digits.
  }
  file "darwin/arm64" { # ERROR: missing sha256
    sha512 = "615d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3" # ERROR: unknown argument: file has no argument "sha512"; expected one of sha256
  }
}

plugin "fdc" { # ERROR: plugin defined twice: the first plugin "fdc" is at testdata/lock/invalid/plugins.lock.hcl:3:8
  version  = "1.0.0"
  protocol = 1
  file "linux/amd64" {
    sha256 = "615d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3"
  }
}

plugin "FDC" { # ERROR: invalid name: "FDC": a plugin name must start with a letter and contain only lower-case letters
  version  = "1.0 beta" # ERROR: invalid version: "1.0 beta": a version must be printable ASCII without spaces
  protocol = "1"        # ERROR: wrong type: protocol must be a number, not a string
  file "linux/amd64" {
    sha256 = env("HASH") # ERROR: secret not allowed here
  }
}

plugin "../fdc" { # ERROR: invalid name # ERROR: missing file block: write file "linux/amd64" { ... }
  version  = ""     # ERROR: invalid version: the version must not be empty
  protocol = 0      # ERROR: out of range: protocol must be between 1 and 1000
  sha256   = "615d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3" # ERROR: unknown argument: plugin has no argument "sha256"
}

plugin "dlq" { # ERROR: missing version # ERROR: missing protocol # ERROR: missing file block: write file "linux/amd64" { ... }
  file "linux/amd64" "x" { # ERROR: wrong number of labels: write file "GOOS/GOARCH" { ... }
    sha256 = "615d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3"
  }
}

plugin { # ERROR: wrong number of labels: write plugin "NAME" { ... }
}

policy "x" { # ERROR: unknown block: a lock file has no block "policy"
}
