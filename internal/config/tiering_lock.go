package config

// tieringUnlocked is set by the linker in test builds. Other builds refuse remote.storage.enable=true, because the
// handling of damage, recoveries and claims is not complete.
var tieringUnlocked string

func tieringRule() Rule {
	if tieringUnlocked != "" {
		return Rule{}
	}
	return onlyWith("false", "remote storage is not supported yet")
}
