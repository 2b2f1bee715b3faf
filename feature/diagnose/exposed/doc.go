// Package exposed finds the credentials that the history has in clear text, and that are still in use.
//
// Nothing erases the history, so the only remedy is to change the credential. Its finding ends when no spec, config or secret of its
// namespace has it any longer. A finding never has the value.
package exposed
