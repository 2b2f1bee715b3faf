// Package keyfile reads files of public keys: one key on each line, or blocks in the format of RFC 4716, as PuTTY saves them.
package keyfile
