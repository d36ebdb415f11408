package fsys

// Kind is a kind of file system.
type Kind string

// The kinds that depend on a server, and Local for all others.
const (
	Local Kind = ""
	NFS   Kind = "NFS"
	SMB   Kind = "SMB"
	FUSE  Kind = "FUSE"
)
