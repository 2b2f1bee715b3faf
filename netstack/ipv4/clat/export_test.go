package clat

// RemoveUnusedRoutes removes them without the usual delay.
func (d *Device) RemoveUnusedRoutes() error { return d.removeUnusedRoutes() }
