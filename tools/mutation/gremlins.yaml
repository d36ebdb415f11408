# Mutation testing of pure functions; docs/development/mutation.md has the command. They are
# small and decide what is deleted or reported, so every mutant type is enabled.
unleash:
  workers: 2
  # test-cpu stays unset: gremlins 0.6.0 passes it in a form that go test
  # rejects, and counts each rejection as a killed mutant.
  timeout-coefficient: 40 # a mutant must be compiled; the baseline may be in the build cache
  threshold:
    efficacy: 90
mutants:
  arithmetic-base:
    enabled: true
  conditionals-boundary:
    enabled: true
  conditionals-negation:
    enabled: true
  increment-decrement:
    enabled: true
  invert-assignments:
    enabled: true
  invert-bitwise:
    enabled: true
  invert-bwassign:
    enabled: true
  invert-negatives:
    enabled: true
  invert-logical:
    enabled: true
  invert-loopctrl:
    enabled: true
  remove-self-assignments:
    enabled: true
