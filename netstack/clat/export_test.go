package clat

// RemoveUnusedRoutes does at once what the Device does some time after a change.
func (d *Device) RemoveUnusedRoutes() error { return d.removeUnusedRoutes() }
