// Package ordinary tests that a healthy site of real size needs no tuning: it has no alarm,
// and gets its images, backups and deletes. It also puts one fault into each site, and expects
// the alarm.
//
// Each platform has a generator, which draws a site from the defaults and ranges in IBM's
// documentation and writes its transcript. A generator is also the model of what the site
// needs: it knows where each recovery begins because it placed that point. So the package
// must not import mqhk's observers, its retention rule or its simulator.
//
// Half of the sites run shortly after daylight saving time has begun or ended; see drawTime.
//
//	go test ./tests/ordinary                                  # a fixed sample
//	go test ./tests/ordinary -v -sites 1-1000                 # that many for each platform
//	go test ./tests/ordinary -v -sites 1-1000 -binary ./old   # the rates of another version
//	go test ./tests/ordinary -sites 17-17 -keep /tmp/site     # the files of one site
package ordinary
