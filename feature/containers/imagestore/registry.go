package imagestore

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

const (
	// maxManifest limits the size of a manifest or an index.
	maxManifest = 4 << 20
	// chunk is the size of reads and writes of content. Each is a call to containerd, which fits a buffer of 1 MiB.
	chunk        = 1<<20 - 4096
	digestHeader = "Docker-Content-Digest"
)

// Registry serves the OCI distribution protocol below /v2/. It accepts pushes, and delivers the images of all
// reachable machines. It doesn't authenticate its callers.
func (s *Store) Registry() http.Handler {
	return router{s, map[string]func(request) error{
		"GET manifests": request.anyManifest, "HEAD manifests": request.anyManifest, "PUT manifests": request.putManifest,
		"GET blobs": request.blob, "HEAD blobs": request.keepBlob, "GET tags": request.tags,
		"POST blobs/uploads": request.upload, "PATCH blobs/uploads": request.upload, "PUT blobs/uploads": request.upload,
		"GET blobs/uploads": request.upload, "DELETE blobs/uploads": request.cancelUpload, "POST copies": request.passImages,
	}}
}

// ForMembers serves this machine's own images to other machines. They can also have it keep a copy, and tell it of new images.
func (s *Store) ForMembers() http.Handler {
	return router{s, map[string]func(request) error{
		"GET manifests": request.manifest, "GET blobs": request.blob, "HEAD blobs": request.blob, "POST copies": request.keepCopy,
		"POST news": request.news,
	}}
}

// router finds the handler of a request by its method and the kind of its resource.
type router struct {
	store  *Store
	routes map[string]func(request) error
}

var resource = regexp.MustCompile(`^/v2/(.+)/(manifests|blobs/uploads|blobs|tags|copies|news)/([^/]*)$`)

// request is a request for /v2/REPOSITORY/KIND/ID.
type request struct {
	*http.Request
	w              http.ResponseWriter
	store          *Store
	content        content.Store
	repository, id string
}

func (o router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Docker-Distribution-API-Version", "registry/2.0")
	switch m := resource.FindStringSubmatch(r.URL.Path); {
	case r.URL.Path == "/v2/":
	case m == nil:
		refuse(w, http.StatusNotFound, "UNSUPPORTED", "a peer has no such resource")
	case o.routes[r.Method+" "+m[2]] == nil:
		refuse(w, http.StatusMethodNotAllowed, "UNSUPPORTED", "a peer does not support this request; see `peer help image`")
	default:
		r = r.WithContext(o.store.in(r.Context()))
		if err := o.routes[r.Method+" "+m[2]](request{r, w, o.store, o.store.client.ContentStore(), m[1], m[3]}); err != nil {
			status, code := classify(m[2], err)
			refuse(w, status, code, ExplainFault(o.store.cfg.Socket, err).Error())
		}
	}
}

// classify returns the protocol's status and code for an error.
func classify(kind string, err error) (status int, code string) {
	subject := cmp.Or(map[string]string{"manifests": "MANIFEST", "blobs": "BLOB", "blobs/uploads": "BLOB_UPLOAD"}[kind], "NAME")
	switch step, ok := errors.AsType[*lifecycle.Error](err); {
	case errdefs.IsNotFound(err):
		return http.StatusNotFound, subject + "_UNKNOWN"
	case errdefs.IsOutOfRange(err):
		return http.StatusRequestedRangeNotSatisfiable, subject + "_INVALID"
	case errdefs.IsFailedPrecondition(err):
		return http.StatusBadRequest, "DIGEST_INVALID"
	case ok && (step.Code == api.ImagePlatform || step.Code == api.Unauthorized || step.Code == api.TooLarge):
		return http.StatusForbidden, "DENIED" // after MANIFEST_INVALID, clients would try other formats
	case ok && step.Code == api.Invalid:
		return http.StatusBadRequest, subject + "_INVALID"
	}
	return http.StatusInternalServerError, "UNKNOWN"
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"errors": []map[string]string{{"code": code, "message": message}}}) // the caller may be gone
}

func parseDigest(text string) (digest.Digest, error) {
	d, err := digest.Parse(text)
	if err != nil {
		return "", fmt.Errorf("%q is not a digest: %w", text, errdefs.ErrFailedPrecondition)
	}
	return d, nil
}

// readManifest reads and describes a manifest or an index. It fails if the reference has another digest.
func readManifest(r io.Reader, ref imageRef) (raw []byte, desc ocispec.Descriptor, err error) {
	var index ocispec.Index
	if raw, err = io.ReadAll(io.LimitReader(r, maxManifest+1)); err != nil {
		return nil, desc, err
	}
	err = json.Unmarshal(raw, &index)
	if index.MediaType == "" && index.Manifests != nil {
		index.MediaType = ocispec.MediaTypeImageIndex
	}
	desc = ocispec.Descriptor{MediaType: cmp.Or(index.MediaType, ocispec.MediaTypeImageManifest), Digest: digest.FromBytes(raw), Size: int64(len(raw))}
	switch {
	case err != nil || len(raw) > maxManifest || index.SchemaVersion != 2 || !images.IsManifestType(desc.MediaType) && !images.IsIndexType(desc.MediaType):
		err = NewFault(api.Invalid, nil, "%s is not an OCI or Docker manifest of at most 4 MiB", ref.name)
	case ref.digest != "" && ref.digest != desc.Digest.String():
		err = NewFault(api.Invalid, nil, "the manifest of %s has the digest %s", ref.name, desc.Digest)
	}
	return raw, desc, err
}

// anyManifest is like manifest, but first gets the image from the members.
func (r request) anyManifest() error {
	ref, err := refOf(r.repository, r.id)
	if err != nil {
		return err
	}
	if ref.digest != "" && r.manifest() == nil {
		return nil
	}
	if _, err := r.store.ensure(r.Context(), ref, false); err != nil {
		return err
	}
	return r.manifest()
}

func (r request) manifest() error {
	ref, err := refOf(r.repository, r.id)
	if err != nil {
		return err
	}
	d := digest.Digest(ref.digest)
	if d == "" {
		image, err := r.store.client.ImageService().Get(r.Context(), ref.name)
		if err != nil {
			return err
		}
		v := versionOf(image)
		d = v.target.Digest
		r.w.Header().Set(sinceHeader, v.since.Format(time.RFC3339Nano))
		r.w.Header().Set(originHeader, string(v.origin))
	}
	return r.open(d, func(blob io.ReadSeeker) error {
		raw, desc, err := readManifest(bufio.NewReaderSize(blob, 16<<10), ref)
		if err == nil {
			r.serve(r.w, desc.MediaType, d, bytes.NewReader(raw))
		}
		return err
	})
}

func (r request) blob() error {
	d, err := parseDigest(r.id)
	if err != nil {
		return err
	}
	return r.open(d, func(blob io.ReadSeeker) error {
		r.serve(chunked{r.w}, "application/octet-stream", d, blob)
		return nil
	})
}

func (r request) serve(w http.ResponseWriter, mediaType string, d digest.Digest, body io.ReadSeeker) {
	w.Header().Set("Content-Type", mediaType)
	w.Header().Set(digestHeader, d.String())
	http.ServeContent(w, r.Request, "", time.Time{}, body)
}

func (r request) open(d digest.Digest, use func(io.ReadSeeker) error) error {
	at, err := r.content.ReaderAt(r.Context(), ocispec.Descriptor{Digest: d})
	if err != nil {
		return err
	}
	defer at.Close()
	return use(io.NewSectionReader(at, 0, at.Size()))
}

// chunked makes io.Copy read and write whole chunks.
type chunked struct{ http.ResponseWriter }

func (c chunked) ReadFrom(r io.Reader) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{c.ResponseWriter}, r, make([]byte, chunk))
}

// tags lists the repository's tags on this machine.
func (r request) tags() error {
	ref, err := refOf(r.repository, "latest")
	held, failed := r.store.client.ImageService().List(r.Context())
	if err := cmp.Or(err, failed); err != nil {
		return err
	}
	tags := []string{}
	for _, image := range held {
		if tag, ok := strings.CutPrefix(image.Name, ref.repository+":"); ok {
			tags = append(tags, tag)
		}
	}
	slices.Sort(tags)
	if tags, err = r.page(tags); err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(r.w).Encode(map[string]any{"name": r.repository, "tags": tags})
}

// page returns the sorted tags that follow the parameter last, and at most n. It links to the next page if there is one.
func (r request) page(tags []string) ([]string, error) {
	query := r.URL.Query()
	tags = slices.DeleteFunc(tags, func(tag string) bool { return tag <= query.Get("last") })
	if !query.Has("n") {
		return tags, nil
	}

	n, err := strconv.Atoi(query.Get("n"))
	if err != nil || n < 0 {
		return nil, NewFault(api.Invalid, nil, "n must be a number of tags, not %q", query.Get("n"))
	}

	if n > 0 && n < len(tags) {
		next := url.Values{"n": {strconv.Itoa(n)}, "last": {tags[n-1]}}
		r.w.Header().Set("Link", fmt.Sprintf(`<%s?%s>; rel="next"`, r.URL.EscapedPath(), next.Encode()))
	}

	return tags[:min(n, len(tags))], nil
}
