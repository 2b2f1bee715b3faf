// Package secret defines the kind Secret. Its objects hold only references. Package vault holds the values.
package secret
