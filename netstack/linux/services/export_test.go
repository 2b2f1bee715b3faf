package services

// Writes returns the number of transactions made so far. A Sync that finds everything in place
// makes none.
func (t *Table) Writes() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writes
}

// Reset makes only the first edit of a replacement.
func (t *Table) Reset() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.have = newContent()
	return t.change([]edit{resetEdit{t.cfg}})
}
