// The subpackages are:
//
//   - planfile, the format of saved plans;
//   - restore and prune, which work on the copies in the stores;
//   - operation, the code that restore and prune share with this package.
package run
