package hclfile

import (
	"crypto/sha256"
	"slices"
	"weak"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Cache avoids parsing the same text twice. It knows a text only while a File with that text is in use, so it takes no
// memory for trees. The zero value is empty. It is not safe for concurrent use.
type Cache struct {
	files map[fileKey]weak.Pointer[File]
}

type fileKey struct {
	name string
	hash [sha256.Size]byte
}

// IsShared reports whether the files from a Cache share a top-level block. Whoever changes such a block must restore it
// before the next use of the cache. These blocks are most of a large configuration.
func IsShared(b *hclsyntax.Block) bool { return b.Type == "topic" || b.Type == "principal" }

// Parse is like the function Parse.
func (c *Cache) Parse(name string, src []byte) *File {
	key := fileKey{name: name, hash: sha256.Sum256(src)}
	if origin := c.files[key].Value(); origin != nil {
		return origin.copy().ParseAgain()
	}
	f := Parse(name, src)
	if f.Body == nil || len(f.Body.Attributes) > 0 { // The file has errors.
		return f
	}
	if c.files == nil {
		c.files = map[fileKey]weak.Pointer[File]{}
	}
	c.files[key] = weak.Make(f)
	return f.copy()
}

// copy returns a file with the same blocks in a list of its own.
func (f *File) copy() *File {
	out := *f
	out.origin, out.Body = f, new(*f.Body)
	out.Body.Blocks = slices.Clone(f.Body.Blocks)
	return &out
}

// ParseAgain returns the file as Parse would, whatever has changed its tree since. If the file is from a Cache, only
// the blocks that are not shared are really parsed.
func (f *File) ParseAgain() *File {
	if f.origin == nil {
		return Parse(f.Name, f.Src)
	}
	out := f.origin.copy()
	for i, b := range out.Body.Blocks {
		if at := b.Range(); !IsShared(b) {
			parsed, ok := parseBlocks(f.Name, at.SliceBytes(f.Src), at.Start)
			if !ok {
				return Parse(f.Name, f.Src)
			}
			out.Body.Blocks[i] = parsed[0]
		}
	}
	return out
}
