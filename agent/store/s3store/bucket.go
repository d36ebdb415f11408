package s3store

import (
	"bytes"
	"context"
	"crypto/md5" // S3 requires Content-MD5 for buckets with Object Lock
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/store"
)

// bucket implements [store.Bucket].
type bucket struct {
	client *minio.Core
	config Config // Prefix is empty or ends with a slash

	mu      sync.Mutex
	support conditionSupport
}

func (b *bucket) Location() string {
	return b.config.Endpoint + "/" + b.config.Bucket + "/" + b.config.Prefix
}

func (b *bucket) Get(ctx context.Context, key string) (store.Download, error) {
	ctx, cancel := withRetryLimit(ctx)
	body, info, header, err := b.client.GetObject(ctx, b.config.Bucket, b.config.Prefix+key, minio.GetObjectOptions{})
	if err != nil {
		defer cancel()
		return store.Download{}, b.explain(ctx, err)
	}
	if reply, ok := body.(*replyBody); ok {
		body = reply.ReadCloser // package store knows how large an object may be
	}
	body = download{body, func(err error) error { return b.explain(ctx, err) }, cancel}
	return store.Download{ReadCloser: body, Size: info.Size, KMSKey: header.Get(encrypt.SseKmsKeyID)}, nil
}

// download is the body of a response.
type download struct {
	io.ReadCloser
	explain func(error) error
	cancel  context.CancelFunc
}

func (d download) Close() error {
	defer d.cancel()
	return d.ReadCloser.Close()
}

func (d download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	if err != io.EOF { //nolint:errorlint // a wrapped io.EOF is a broken connection
		err = d.explain(err)
	}
	return n, err
}

func (b *bucket) List(ctx context.Context, prefix, after string) iter.Seq2[store.Object, error] {
	opts := minio.ListObjectsOptions{Prefix: b.config.Prefix + prefix, MaxKeys: pageSize}
	if after != "" {
		opts.StartAfter = opts.Prefix + after
	}
	return func(yield func(store.Object, error) bool) {
		ctx, cancel := withRetryLimit(ctx)
		defer cancel()
		for info := range b.client.ListObjectsIter(countPages(ctx), b.config.Bucket, opts) {
			if info.Err != nil {
				yield(store.Object{}, b.explain(ctx, info.Err))
				return
			}
			object := store.Object{
				Key: strings.TrimPrefix(info.Key, b.config.Prefix), Size: info.Size, Version: info.ETag, Modified: info.LastModified,
				MayBeOffline: info.StorageClass == "GLACIER" || info.StorageClass == "DEEP_ARCHIVE", // GLACIER_IR can be read at once
			}
			if !yield(object, nil) {
				return
			}
		}
		if err := ctx.Err(); err != nil { // ListObjectsIter may then end early without an error
			yield(store.Object{}, b.explain(ctx, err))
		}
	}
}

func (b *bucket) put(ctx context.Context, fullKey string, data []byte, c condition) error {
	md5Sum, sha256Sum := checksums(data)
	_, err := b.client.PutObject(ctx, b.config.Bucket, fullKey, bytes.NewReader(data), int64(len(data)), md5Sum, sha256Sum, b.writeOptions(c))
	return err
}

// checksums returns the checksums with which the server validates a request body.
func checksums(data []byte) (md5Base64, sha256Hex string) {
	md5Sum := md5.Sum(data)
	sha256Sum := sha256.Sum256(data)
	return base64.StdEncoding.EncodeToString(md5Sum[:]), hex.EncodeToString(sha256Sum[:])
}

func (b *bucket) Delete(ctx context.Context, key string) error {
	ctx, cancel := withRetryLimit(ctx)
	defer cancel()
	return b.explain(ctx, b.client.RemoveObject(ctx, b.config.Bucket, b.config.Prefix+key, minio.RemoveObjectOptions{}))
}

func (b *bucket) Versioning(ctx context.Context) store.Versioning {
	ctx, cancel := withRetryLimit(ctx)
	defer cancel()
	config, err := b.client.GetBucketVersioning(ctx, b.config.Bucket)
	switch {
	case hasStatus(err, http.StatusNotImplemented):
		return store.Unversioned
	case err != nil:
		return store.VersioningUnknown
	case config.Enabled():
		return store.VersioningEnabled
	case config.Suspended():
		return store.VersioningSuspended
	}
	return store.Unversioned
}

// An upload holds one part in memory. S3 allows 10,000 parts, so a segment of more than 70
// GiB needs larger ones.
const (
	minPartSize = 8 << 20
	maxParts    = 9000 // leaves room for data that compression enlarges
)

func (b *bucket) Upload(ctx context.Context, key, stalePrefix string, size int64, write func(io.Writer) error) error {
	ctx, cancel := withRetryLimit(ctx)
	defer cancel()
	u := &upload{
		bucket: b, ctx: ctx, key: b.config.Prefix + key, stalePrefix: b.config.Prefix + stalePrefix,
		part: make([]byte, 0, max(minPartSize, size/maxParts)),
	}
	err := write(u)
	if err == nil {
		err = b.explain(ctx, u.finish())
	}
	if err != nil && u.id != "" {
		u.abort(context.WithoutCancel(ctx), u.key, u.id) // if this fails too, the next upload of the segment calls abortStale
	}
	return err
}

// abort discards the parts of a multipart upload. They only take up space, so an error must not
// prevent archiving.
func (b *bucket) abort(ctx context.Context, fullKey, id string) {
	ctx, cancel := withRetryLimit(ctx)
	defer cancel()
	_ = b.client.AbortMultipartUpload(ctx, b.config.Bucket, fullKey, id)
}

// upload writes one object, with a multipart upload if it is larger than one part.
type upload struct {
	*bucket
	ctx              context.Context
	key, stalePrefix string
	id               string // of the multipart upload, once it has begun
	part             []byte // data that has not been sent
	sent             []minio.CompletePart
}

func (u *upload) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(u.part) == cap(u.part) {
			if err := u.sendPart(); err != nil {
				return len(p) - len(rest), u.explain(u.ctx, err)
			}
		}
		n := min(len(rest), cap(u.part)-len(u.part))
		u.part = append(u.part, rest[:n]...)
		rest = rest[n:]
	}
	return len(p), nil
}

func (u *upload) sendPart() error {
	if u.id == "" {
		u.abortStale(u.ctx)
		id, err := u.client.NewMultipartUpload(u.ctx, u.config.Bucket, u.key, u.writeOptions(condition{}))
		if err != nil {
			return err
		}
		u.id = id
	}
	opts := minio.PutObjectPartOptions{DisableContentSha256: true} // as in writeOptions
	opts.Md5Base64, opts.Sha256Hex = checksums(u.part)
	number := len(u.sent) + 1
	part, err := u.client.PutObjectPart(u.ctx, u.config.Bucket, u.key, u.id, number, bytes.NewReader(u.part), int64(len(u.part)), opts)
	if err != nil {
		return err
	}
	u.sent = append(u.sent, minio.CompletePart{PartNumber: number, ETag: part.ETag})
	u.part = u.part[:0]
	return nil
}

// abortStale aborts the uploads that earlier attempts left unfinished.
func (u *upload) abortStale(ctx context.Context) {
	listCtx, cancel := withRetryLimit(ctx)
	defer cancel()
	stale, _ := u.client.ListMultipartUploads(listCtx, u.config.Bucket, u.stalePrefix, "", "", "", 0)
	for _, other := range stale.Uploads {
		if strings.HasPrefix(other.Key, u.stalePrefix) {
			u.abort(ctx, other.Key, other.UploadID)
		}
	}
}

func (u *upload) finish() error {
	if u.id == "" {
		return u.put(u.ctx, u.key, u.part, condition{})
	}
	if err := u.sendPart(); err != nil {
		return err
	}
	_, err := u.client.CompleteMultipartUpload(u.ctx, u.config.Bucket, u.key, u.id, u.sent, minio.PutObjectOptions{})
	return err
}

// explain turns an error of the client into one line that names the setting to check. It
// does not wrap err, in which an io.EOF could be taken for the end of an object.
func (b *bucket) explain(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, errNoCredentials) {
		return err
	}
	if gaveUp, ok := errors.AsType[gaveUpError](context.Cause(ctx)); ok {
		err = gaveUp.last
	} else if ctx.Err() != nil {
		return ctx.Err()
	}
	if response := minio.ToErrorResponse(err); response.Code != "" {
		explained := b.explainResponse(response)
		if response.Code == minio.AccessDenied || isKMSError(response) {
			return refusal{explained}
		}
		return explained
	}
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err
	}
	// The client repeats the URL in its error for a closed connection.
	cause, _, _ := strings.Cut(strings.Join(strings.Fields(err.Error()), " "), " by foreign host")
	advice := `if the server is running, check "endpoint"`
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		advice = `check "endpoint" and "ca_file"`
	} else if isTimeout(err) {
		return stall.Timeout(fmt.Errorf(`request to %s failed: no progress for %s; if the server is running, check "endpoint" and "timeout" in the store block`, b.config.Endpoint, b.config.Timeout))
	}
	return fmt.Errorf("request to %s failed: %.200s; %s in the store block", b.config.Endpoint, cause, advice)
}

// refusal is a [store.ErrRefused] with a message of its own.
type refusal struct{ error }

func (refusal) Unwrap() error { return store.ErrRefused }

// isKMSError matches codes such as KMS.NotFoundException and KMS.DisabledException.
func isKMSError(response minio.ErrorResponse) bool { return strings.HasPrefix(response.Code, "KMS.") }

// explainResponse omits the server's message, which may quote the access key.
func (b *bucket) explainResponse(response minio.ErrorResponse) error {
	advice := `check the server and "endpoint"`
	if isKMSError(response) {
		advice = `check that the KMS key exists and is enabled, and check "kms_key"`
	}
	switch response.Code {
	case minio.NoSuchKey:
		return fs.ErrNotExist
	case "InvalidObjectState":
		return fmt.Errorf("%s responded %s: %w", b.Location(), response.Code, store.ErrOffline)
	case minio.NotImplemented:
		if b.config.KMSKey != "" {
			advice = `the server may lack SSE-KMS; check "kms_key"`
		}
	case minio.NoSuchBucket:
		advice = `create the bucket, or correct "bucket" or "endpoint"`
	case "InvalidAccessKeyId", "XAdminUserNotFound": // the second is from versitygw
		advice = `check "access_key"`
	case "SignatureDoesNotMatch":
		advice = `check "secret_key"`
	case minio.AccessDenied:
		return fmt.Errorf(`%s responded %s; check the permissions of "access_key" or the AWS role for "bucket" and "prefix" in the store block; `+
			`a bucket with SSE-KMS also needs kms:GenerateDataKey, kms:Decrypt and perhaps "kms_key"`, b.Location(), response.Code)
	case "ExpiredToken", "InvalidToken":
		advice = `renew AWS_SESSION_TOKEN or the AWS credentials file, or set "access_key" and "secret_key"`
	case minio.AuthorizationHeaderMalformed, minio.InvalidRegion, "PermanentRedirect":
		advice = `check "region" and "endpoint"`
	case "RequestTimeTooSkewed":
		return fmt.Errorf("%s responded %s; correct the clock of this machine", b.Location(), response.Code)
	}
	return fmt.Errorf("%s responded %.60s; %s in the store block", b.Location(), response.Code, advice)
}
