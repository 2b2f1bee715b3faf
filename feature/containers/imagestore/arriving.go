package imagestore

// Arriving returns the references, as they were given, of the images that are being downloaded. It does not call containerd.
func Arriving(s *Store) (refs []string) {
	for given := range s.transfers.Range {
		refs = append(refs, given.(string))
	}
	return refs
}
