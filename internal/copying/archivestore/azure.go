package archivestore

import (
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
)

var openAzure = func(config.Store, env.Env) (objects.Store, error) {
	return nil, objects.Errorf(objects.NoSettings, "this program was built without the client of Azure Blob Storage")
}

// RegisterAzure sets the function that opens a store in Azure Blob Storage. The main package calls RegisterAzure
// before any store is opened. An import of the client would link Microsoft's SDK into the tests of every package
// above this one.
func RegisterAzure(open func(config.Store, env.Env) (objects.Store, error)) { openAzure = open }
