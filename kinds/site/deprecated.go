package site

// FigurePersistent is a figure of [RequestsRejected]. It is "true" if visitors keep asking for one path, and none was ever served.
//
// Deprecated: No decision reads it.
const FigurePersistent = "persistent"
