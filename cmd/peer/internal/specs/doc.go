// Package specs has the commands that change whole specs: apply, deploy, plan, edit, delete, rollback, update and fork.
package specs
