package features

// Current is the level of the release that added it.
//
// Deprecated: Use [Latest].
const Current = Data
