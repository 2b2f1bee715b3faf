package update

// The settings, which people write.
const (
	Settings      = "spec.update"
	FieldSchedule = Settings + ".schedule"
	FieldTimeZone = Settings + ".timeZone"
	FieldMinAge   = Settings + ".minAge"
	FieldMode     = Settings + ".mode"
	FieldExcept   = Settings + ".except"
)

// The values of [FieldMode].
const (
	ModeApply  = "apply"
	ModeReport = "report"
)

// The fields that the updater writes.
const (
	// Images maps each updated container to IMAGE@DIGEST.
	Images = "spec.updated"

	State = "lifecycle.update"
	// Found maps each container whose tag has moved to a list: IMAGE@DIGEST, and when that was first seen.
	Found = State + ".found"
	// FieldTrial is the revision of the last update, until that has proved to work.
	FieldTrial = State + ".trial"
	// FieldFailure says why an update has failed.
	FieldFailure = State + ".failure"
	// Original maps each updated container of a job to the IMAGE@DIGEST that its project ran before the first update.
	Original = State + ".original"
)

// The codes of findings.
const (
	CodeAvailable = "UpdateAvailable"
	CodeBlocked   = "UpdateBlocked"
	CodeFailed    = "UpdateFailed"
	CodePaused    = "UpdatesPaused"
)
