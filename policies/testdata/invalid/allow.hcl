policy "a" {
  task "journal" "releases" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    allow = [
      "command:DLTJRNRCV",                     # ERROR: DLTJRNRCV releases log segments
      "command:dltjrnrcv jrnrcv(A/B)",         # ERROR: DLTJRNRCV releases log segments
      "command:SET LOG",                       # ERROR: SET LOG releases log segments
      "command:set log archived(S1.LOG)",      # ERROR: SET LOG releases log segments
      "command:DLTOBJ",                        # ERROR: DLTOBJ releases log segments
      "command:RECOVER CFSTRUCT",              # ERROR: RECOVER CFSTRUCT is never run automatically
      "command:rec cfstruct",                  # ERROR: RECOVER CFSTRUCT is never run automatically
      "command:RESET CFSTRUCT",                # ERROR: RESET CFSTRUCT is never run automatically
      "command:RESET SMDS",                    # ERROR: RESET SMDS is never run automatically
      "command:STOP SMDSCONN",                 # ERROR: STOP SMDSCONN is never run automatically
      "command:RESET QMGR TYPE(ARCHLOG)",      # ERROR: RESET QMGR is never run automatically
      "command:SETXCF FORCE",                  # ERROR: SETXCF FORCE is never run automatically
      "command:RCRMQMOBJ",                     # ERROR: RCRMQMOBJ is never run automatically
      "command:/opt/mqm/bin/rcrmqobj",         # ERROR: RCRMQOBJ is never run automatically
      "command:SBMJOB",                        # ERROR: SBMJOB runs another command
      "command:rm",                            # ERROR: RM operates on files
    ]
  }

  task "journal" "slips" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    allow = [
      "comand",                                # ERROR: did you mean "command"?
      "delete:AMQA000001",                     # ERROR: only a command takes a name
      "command:",                              # ERROR: missing command name
      "command:BACKUP",                        # ERROR: BACKUP has no object
      "command:BACKUP CFSTRUCT(A)",            # ERROR: name the command alone, without parameters
      "command:BACKUP STRUCTURE",              # ERROR: BACKUP STRUCTURE is not on the allow-list
      "command:DISPLAY QMSTATUS",              # ERROR: DISPLAY QMSTATUS changes nothing
      "command:rcdmqimg.exe",                  # ERROR: without its directory or extension
      "",                                      # ERROR: "" is not valid
      3,                                       # ERROR: wrong type
    ]
  }

  task "journal" "kind" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    allow    = "delete" # ERROR: wrong type: allow must be a list of strings, not a string
  }
}
