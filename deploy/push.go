package deploy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/klauspost/compress/zstd"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/progress"
	"starling.dev/starling/kinds/host"
)

// push sends the parts of an image that the peer lacks, and returns its digest. Layers are compressed for the
// transfer only. So their digests are known beforehand, and a layer that the peer has is never read.
func (s Session) push(ctx context.Context, tag reference.NamedTagged, image *image) (digest v1.Hash, err error) {
	layers, config := image.config.RootFS.DiffIDs, image.rawConfig
	if err := host.CheckLayers(reference.FamiliarString(tag), len(layers)); err != nil {
		return digest, err
	}

	r := repository{Session: s, url: "http://peer/v2/" + tag.Name()}
	manifest := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Layers: make([]v1.Descriptor, len(layers))}
	doing, done := "sending", "sent"
	if s.DryRun {
		doing, done = "measuring", "would send"
	}
	s.Say("%s %s", doing, reference.FamiliarString(tag))
	for i, id := range layers {
		open := func() (io.ReadCloser, error) { return uncompressed(image.layers[i]) }
		if manifest.Layers[i], err = r.blob(ctx, types.OCIUncompressedLayer, id, open); err != nil {
			return digest, err
		}
	}
	s.Say("%s %d of %d layers", done, r.sent, len(layers))
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(config)), nil }
	if manifest.Config, err = r.blob(ctx, types.OCIConfigJSON, hash(config), open); err != nil {
		return digest, err
	}
	raw, err := json.Marshal(manifest)
	if s.DryRun {
		return hash(raw), err
	}

	byTag := "/manifests/" + tag.Tag()
	if s.pushesBuild {
		byTag += "?build"
	}
	if err == nil && !s.MovesNoTag {
		_, err = r.call(ctx, http.MethodPut, byTag, bytes.NewReader(raw))
	}
	if api.CodeOf(err) == api.Forbidden || (err == nil && s.MovesNoTag) { // the spec names the digest, so the tag is only a convenience
		_, err = r.call(ctx, http.MethodPut, "/manifests/"+hash(raw).String()+"?copy", bytes.NewReader(raw))
	}
	return hash(raw), err
}

func hash(b []byte) v1.Hash {
	return v1.Hash{Algorithm: "sha256", Hex: fmt.Sprintf("%x", sha256.Sum256(b))}
}

// repository is a repository in the peer's registry. It counts the blobs that it sends.
type repository struct {
	Session
	url  string
	sent int
}

// blob sends a blob, unless the peer has it.
func (r *repository) blob(ctx context.Context, kind types.MediaType, digest v1.Hash, open func() (io.ReadCloser, error)) (d v1.Descriptor, err error) {
	d = v1.Descriptor{MediaType: kind, Digest: digest}
	if d.Size, err = r.call(ctx, http.MethodHead, "/blobs/"+digest.String(), nil); err == nil {
		return d, nil
	}
	content, err := open()
	if err != nil {
		return d, err
	}
	defer content.Close()
	r.sent++
	if r.DryRun {
		d.Size, err = io.Copy(io.Discard, content)
		return d, err
	}

	body, pipe := io.Pipe()
	packer, err := zstd.NewWriter(pipe, zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return d, err
	}
	size := make(chan int64, 1)
	go func() {
		n, err := io.Copy(packer, progress.Reader(ctx, "sending a layer", content))
		pipe.CloseWithError(cmp.Or(err, packer.Close()))
		size <- n
	}()
	_, err = r.call(ctx, http.MethodPost, "/blobs/uploads/?digest="+digest.String(), body)
	body.Close()
	d.Size = <-size
	return d, err
}

// call makes a request, and returns the length of the answer. The body of a POST is compressed.
func (r *repository) call(ctx context.Context, method, path string, body io.Reader) (int64, error) {
	request, err := http.NewRequestWithContext(ctx, method, r.url+path, body)
	if err != nil {
		return 0, err
	}
	if method == http.MethodPost {
		request.Header.Set("Content-Encoding", "zstd")
	}
	answer, err := r.Peer.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	if warning, ok := strings.CutPrefix(answer.Header.Get("Warning"), "299 - "); ok {
		r.Say("warning: %s", strings.Trim(warning, `"`))
	}
	if answer.StatusCode/100 == 2 {
		return answer.ContentLength, nil
	}
	var refusal struct{ Errors [1]struct{ Message string } }
	_ = json.NewDecoder(answer.Body).Decode(&refusal) // the status will do
	if code := answer.Header.Get(apiv1.CodeHeader); code != "" {
		return 0, api.Errorf(code, "%s", refusal.Errors[0].Message)
	}
	return 0, errors.New(cmp.Or(refusal.Errors[0].Message, answer.Status))
}

// PassImages has other machines keep the images that were loaded or pushed to the peer's machine.
func PassImages(ctx context.Context, peer *client.Client) error {
	r := repository{Session: Session{Peer: peer}, url: "http://peer/v2/all"}
	_, err := r.call(ctx, http.MethodPost, "/copies/", nil)
	return err
}
