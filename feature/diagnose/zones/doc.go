// Package zones groups machines into places by their round trips, and suggests a zone label for each place.
package zones
