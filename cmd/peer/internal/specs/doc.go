// Package specs has the commands that change whole specs: apply, deploy, plan, edit, delete and rollback.
package specs
