package restic

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// This file finds the files of a snapshot that may have had holes.

// zeroChunk is the size of the chunks into which restic cuts a run of zeros. A hole of twice that size contains one.
const zeroChunk = 512 << 10

// node is a file in one of restic's trees.
type node struct {
	Name         string // quoted as in Go, without the outer quotes
	Mode         fs.FileMode
	UID, GID     int
	Atime, Mtime time.Time
	Size         int64
	Inode, Links uint64
	Attributes   []struct {
		Name  string
		Value []byte
	} `json:"extended_attributes"`
}

// place is where a file is in a snapshot.
type place struct {
	Path string
	Tree string `json:"parent_tree"`
}

// sparseFile is a file with chunks of zeros.
type sparseFile struct {
	node
	path  string // begins with /data/
	zeros int64  // bytes
}

// maxPathBytes bounds the paths of sparse files, which become arguments of restic. Further files are restored without holes.
const maxPathBytes = 512 << 10

// sparseFiles returns the files of a snapshot that have chunks of zeros, those with the most first.
func (r Repository) sparseFiles(ctx context.Context, snapshot string) (list []sparseFile, err error) {
	zeros, err := r.findZeros(ctx, snapshot)
	if err != nil {
		return nil, err
	}
	places := slices.SortedFunc(maps.Keys(zeros), func(a, b place) int {
		return cmp.Or(cmp.Compare(zeros[b], zeros[a]), cmp.Compare(a.Path, b.Path))
	})

	trees, pathBytes := map[string]map[string]node{}, 0
	for _, p := range places {
		pathBytes += len(p.Path)
		if pathBytes > maxPathBytes {
			break
		}
		if !strings.HasPrefix(p.Path, "/data/") || strings.ContainsRune(p.Path, utf8.RuneError) { // JSON has spoiled such a name
			continue
		}

		if trees[p.Tree] == nil {
			if trees[p.Tree], err = r.tree(ctx, p.Tree); err != nil {
				return nil, err
			}
		}
		if n, found := trees[p.Tree][path.Base(p.Path)]; found {
			list = append(list, sparseFile{n, p.Path, zeros[p]})
		}
	}
	return list, nil
}

// findZeros returns the bytes in chunks of zeros, by file. restic prints each chunk, so its output is not kept.
func (r Repository) findZeros(ctx context.Context, snapshot string) (map[place]int64, error) {
	id := fmt.Sprintf("%x", sha256.Sum256(make([]byte, zeroChunk)))
	found, out := io.Pipe()
	ended := make(chan error, 1) // capacity 1: the result of the one run
	go func() {
		ended <- r.runWith(ctx, "", &messages{}, out, "find", "--json", "--no-lock", "--snapshot="+snapshot, "--blob", id)
		out.Close()
	}()

	zeros, list := map[place]int64{}, json.NewDecoder(found)
	_, unreadable := list.Token()
	for unreadable == nil && list.More() {
		var p place
		unreadable = list.Decode(&p)
		zeros[p] += zeroChunk
	}
	_, _ = io.Copy(io.Discard, found) // a pipe that is closed without an error has none

	if err := <-ended; err != nil {
		return nil, err
	}
	if unreadable != nil {
		return nil, fmt.Errorf("read restic's list of sparse files: %w", unreadable)
	}
	return zeros, nil
}

// tree returns the files of a directory, by name.
func (r Repository) tree(ctx context.Context, id string) (map[string]node, error) {
	raw, err := r.run(ctx, "", "cat", "--no-lock", "blob", id)
	if err != nil {
		return nil, err
	}
	var tree struct{ Nodes []node }
	if err := json.Unmarshal(raw, &tree); err != nil {
		return nil, fmt.Errorf("read the directory %s of the backup: %w", id, err)
	}

	nodes := map[string]node{}
	for _, n := range tree.Nodes {
		if name, err := strconv.Unquote(`"` + n.Name + `"`); err == nil {
			nodes[name] = n
		}
	}
	return nodes, nil
}
