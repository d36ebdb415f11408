# A duplicate name is an error that shows both positions.
policy "a" {
  description = "x"
  description = "y" # ERROR: argument set twice
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
  task "archive" "receivers" { # ERROR: task defined twice: the first task "receivers" is at testdata/invalid/duplicates.hcl:5:18
    targets  = ["ibmi/*", "ibmi/*"] # ERROR: duplicate element: "ibmi/*" is already listed
    strategy = "conservative"
  }
}

policy "a" { # ERROR: policy defined twice: the first policy "a" is at testdata/invalid/duplicates.hcl:2:8
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
}

queue_manager "QM1" {
  platform = "zos"
  connection "sim" {}
  connection "sim" {} # ERROR: duplicate connection block
}

sharing_group "QSG8" {
  members = ["QM81"]
  connection "zosmf" {} # ERROR: add connection "mqweb" beside it
  connection "zosmf" {} # ERROR: duplicate connection block
}

sharing_group "QM1" { # ERROR: target defined twice: the first target "QM1" is at testdata/invalid/duplicates.hcl:22:15
  members = ["QM1", "QM1"] # ERROR: duplicate element: "QM1" is already listed
  connection "sim" {}
}

store "vault" {
  kind = "external"
}

store "vault" { # ERROR: store defined twice
  kind = "external"
}

queue_manager "LINUX1" {
  platform = "multiplatforms"
  connection "mqweb" {} # ERROR: mqweb is only for z/OS
}

queue_manager "QM91" { # ERROR: missing zone
  platform = "zos"
  connection "mqweb" {}
}
