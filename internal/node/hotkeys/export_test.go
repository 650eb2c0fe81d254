package hotkeys

const (
	MaxTallied = maxTallied
	TallyFor   = tallyFor
)
