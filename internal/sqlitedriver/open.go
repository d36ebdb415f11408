package sqlitedriver

import (
	"database/sql"
	"net/url"
	"path/filepath"
)

// Open opens the database file at path. The parameters are those of sqlite.org/uri.html, and
// _pragma and _txlock, which both drivers accept.
func Open(path string, parameters url.Values) (*sql.DB, error) {
	location := url.URL{Scheme: "file", OmitHost: true, Path: filepath.ToSlash(path), RawQuery: parameters.Encode()}
	if vfsName != "" {
		location.RawQuery += "&vfs=" + vfsName
	}
	return sql.Open(Name, location.String())
}
