// Package maintenancemode defines the kind MaintenanceMode, which closes all sites of a project. [Of] finds that of a project, and
// [Mode.For] returns the maintenance of one site.
package maintenancemode
