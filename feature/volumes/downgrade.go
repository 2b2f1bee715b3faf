package volumes

// DropImageHistories removes the histories in the store's images. An earlier release would count them as the volumes' data.
func (s *Store) DropImageHistories() {
	for _, sh := range s.shelves() {
		if sh.image != "" {
			sh.holders[0].n.dropHistory(sh.image)
		}
	}
}
