package fsys

// CheckWritable returns nil, because on Windows only an attempt shows whether a directory is writable.
func CheckWritable(string) error { return nil }
