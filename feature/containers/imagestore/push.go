package imagestore

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/containerd/v2/pkg/archive/compression"
	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"starling.dev/starling/api"
)

const (
	// unfinished is about how long the parts of an unfinished push are kept.
	unfinished = 6 * time.Hour
	// copyWithin bounds the wait for a second copy of a pushed image.
	copyWithin = 10 * time.Minute
	// uploadPrefix begins containerd's name of an upload.
	uploadPrefix = "upload-"
)

// lease returns a context in which new content stays without a name. The pushes of one hour share a lease.
func (r request) lease() (context.Context, leases.Lease, error) {
	l := leases.Lease{ID: time.Now().UTC().Format("push-2006010215")}
	_, err := r.store.client.LeasesService().Create(r.Context(), leases.WithID(l.ID), leases.WithExpiration(unfinished))
	if errdefs.IsAlreadyExists(err) {
		err = nil
	}
	return leases.WithLease(r.Context(), l.ID), l, err
}

// keepBlob tells whether a blob is here. If so, it stays, because a push will omit it.
func (r request) keepBlob() error {
	d, invalid := parseDigest(r.id)
	ctx, _, err := r.lease()
	if err = cmp.Or(invalid, err); err == nil {
		err = r.store.retain(ctx, "content", d)
	}
	if err != nil {
		return err
	}
	return r.blob()
}

// upload begins or continues an upload. A request with a digest completes it. If a request is interrupted, the upload
// keeps the bytes that have arrived.
func (r request) upload() error {
	ctx, _, err := r.lease()
	if err != nil {
		return err
	}

	if r.Method == http.MethodPost {
		r.id = rand.Text()
	} else if _, err := r.content.Status(ctx, uploadPrefix+r.id); err != nil {
		return err
	}

	// The writer outlives the client's connection. It waits for that of an interrupted request to finish.
	writing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	detach := context.AfterFunc(ctx, cancel)
	to, err := content.OpenWriter(writing, r.content, content.WithRef(uploadPrefix+r.id))
	detach()
	if err != nil {
		return err
	}
	defer to.Close()

	at, err := to.Status()
	if err != nil {
		return err
	}
	given := strings.TrimLeft(strings.TrimPrefix(r.Header.Get("Content-Range"), "bytes"), " =")
	if given != "" && !strings.HasPrefix(given, fmt.Sprint(at.Offset, "-")) {
		r.describeUpload(at.Offset)
		return fmt.Errorf("the upload continues at byte %d: %w", at.Offset, errdefs.ErrOutOfRange)
	}

	n, err := r.copyBody(to)
	switch {
	case err != nil && r.Method == http.MethodPost: // the client has no address to continue at
		return r.commit(ctx, to, err)
	case err != nil:
		return err
	case r.Method == http.MethodPut || r.URL.Query().Has("digest"):
		return r.commit(ctx, to, nil)
	}

	r.describeUpload(at.Offset + n)
	if r.Method == http.MethodGet {
		r.w.WriteHeader(http.StatusNoContent)
	} else {
		r.w.WriteHeader(http.StatusAccepted)
	}

	return nil
}

// describeUpload tells the client where to continue an upload of this size.
func (r request) describeUpload(size int64) {
	r.w.Header().Set("Location", "/v2/"+r.repository+"/blobs/uploads/"+r.id)
	r.w.Header().Set("Range", fmt.Sprint("0-", max(size-1, 0)))
}

func (r request) copyBody(to io.Writer) (n int64, err error) {
	body := r.Body
	if encoding := r.Header.Get("Content-Encoding"); encoding == "zstd" || encoding == "gzip" {
		if body, err = compression.DecompressStream(body); err != nil {
			return 0, err
		}
		defer body.Close()
	}
	buffer := bufio.NewWriterSize(to, chunk)
	n, err = buffer.ReadFrom(body)
	return n, cmp.Or(err, buffer.Flush())
}

// commit completes an upload, or drops it after an error.
func (r request) commit(ctx context.Context, to content.Writer, failed error) error {
	d, err := parseDigest(r.URL.Query().Get("digest"))
	if err = cmp.Or(failed, err); err == nil {
		err = to.Commit(ctx, 0, d)
	}
	if err != nil {
		_ = r.content.Abort(context.WithoutCancel(ctx), uploadPrefix+r.id) // its lease also expires
	}
	if err != nil && !errdefs.IsAlreadyExists(err) {
		return err
	}
	r.created("blobs", d)
	return nil
}

func (r request) created(kind string, d digest.Digest) {
	r.w.Header().Set("Location", "/v2/"+r.repository+"/"+kind+"/"+d.String())
	r.w.Header().Set(digestHeader, d.String())
	r.w.WriteHeader(http.StatusCreated)
}

func (r request) cancelUpload() error {
	err := r.content.Abort(r.Context(), uploadPrefix+r.id)
	if err == nil {
		r.w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// putManifest completes a push. A manifest without a tag only stays if an index or a pod soon refers to it.
func (r request) putManifest() error {
	ref, invalid := refOf(r.repository, r.id)
	ctx, lease, err := r.lease()
	if err := cmp.Or(invalid, err); err != nil {
		return err
	}
	raw, target, err := readManifest(r.Body, ref)
	if err == nil {
		err = content.WriteBlob(ctx, r.content, uploadPrefix+rand.Text(), bytes.NewReader(raw), target)
	}
	if err == nil {
		err = checkLayers(ctx, r.content, ref.name, target)
	}
	if err != nil {
		return err
	}
	parts, err := r.parts(ctx, target)
	if err != nil {
		return NewFault(api.Invalid, nil, "image %s is incomplete: %v", ref.name, err)
	}
	if ref.digest != "" {
		// Collect removes this name like that of a pulled image.
		err = r.store.name(ctx, ref, version{target, time.Now(), originLoaded}, "")
	} else {
		err = r.store.accept(r.Context(), ref.name, target, r.keptFor())
	}
	if err != nil {
		return err
	}

	// Tools push the parts of an index by digest. These need no copy of their own, so a whole image has to ask for one.
	whole := ref.digest == "" || r.URL.Query().Has("copy")
	takers := trusted(r.store.cfg.Members(ctx))
	if whole && len(takers) > 0 && !copyTo(r.Context(), takers, ref, target.Digest, r.keptFor()) {
		r.w.Header().Set("Warning", `299 - "the image is on one machine only, because no other could take a copy"`)
	}
	for d := range parts { // their name keeps them now
		_ = r.store.client.LeasesService().DeleteResource(ctx, lease, leases.Resource{ID: d.String(), Type: "content"})
	}
	r.created("manifests", target.Digest)
	return nil
}

// parts returns all parts of an image, and links them for the garbage collector. It fails if one is missing.
func (r request) parts(ctx context.Context, target ocispec.Descriptor) (map[digest.Digest]bool, error) {
	parts := map[digest.Digest]bool{}
	return parts, images.Walk(ctx, images.SetChildrenLabels(r.content, func(ctx context.Context, part ocispec.Descriptor) ([]ocispec.Descriptor, error) {
		switch info, err := r.content.Info(ctx, part.Digest); {
		case err != nil:
			return nil, err
		case info.Size != part.Size:
			return nil, fmt.Errorf("%s has %d bytes, not %d", part.Digest, info.Size, part.Size)
		case parts[part.Digest]:
			return nil, nil
		}
		parts[part.Digest] = true
		return images.Children(quiet(ctx), r.content, part)
	}), target)
}
