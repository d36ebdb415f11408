// Pins the vulnerability database that govulncheck reads. Nothing imports it, so do
// not run go mod tidy here: it would remove the requirement.
module github.com/mqhk/mqhk/tools/vulndb

go 1.27.0

require golang.org/x/vulndb v0.0.0-20261105234957-e22db6528018
