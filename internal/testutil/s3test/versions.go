package s3test

import (
	"context"
	"iter"
	"strings"

	"github.com/minio/minio-go/v7"
)

// LockedBucket is a versioned bucket in which Object Lock protects every version for a day.
type LockedBucket struct {
	Name   string
	client *minio.Client
}

// NewLockedBucket creates a bucket.
func (s *Server) NewLockedBucket(ctx context.Context, name string) (LockedBucket, error) {
	client, err := s.newClient()
	if err != nil {
		return LockedBucket{}, err
	}
	if err := client.MakeBucket(ctx, name, minio.MakeBucketOptions{ObjectLocking: true}); err != nil {
		return LockedBucket{}, err
	}
	return LockedBucket{name, client}, client.SetObjectLockConfig(ctx, name, new(minio.Compliance), new(uint(1)), new(minio.Days))
}

// Versions yields all versions and delete markers.
func (b LockedBucket) Versions(ctx context.Context) iter.Seq[minio.ObjectInfo] {
	return b.client.ListObjectsIter(ctx, b.Name, minio.ListObjectsOptions{WithVersions: true, Recursive: true})
}

// Delete deletes a version or, if version is empty, adds a delete marker.
func (b LockedBucket) Delete(ctx context.Context, key, version string) error {
	return b.client.RemoveObject(ctx, b.Name, key, minio.RemoveObjectOptions{VersionID: version})
}

// Overwrite adds a version with useless content.
func (b LockedBucket) Overwrite(ctx context.Context, key string) error {
	_, err := b.client.PutObject(ctx, b.Name, key, strings.NewReader("x"), 1, minio.PutObjectOptions{SendContentMd5: true, DisableContentSha256: true})
	return err
}

// Download writes a version to a file.
func (b LockedBucket) Download(ctx context.Context, key, version, path string) error {
	return b.client.FGetObject(ctx, b.Name, key, path, minio.GetObjectOptions{VersionID: version})
}
