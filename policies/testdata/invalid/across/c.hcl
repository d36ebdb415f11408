# Errors in one file do not hide those in others.
queue_manager "QM1" { # ERROR: missing platform # ERROR: missing connection
}
