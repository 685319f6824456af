// Package migration says what happens to a cluster whose metadata is raised from an old feature level to
// meta.MinServingLevel: what prevents it, and what begins to act. It only reads images.
//
// The controller raises the level (controller/migration.go). A starting broker asks for that, or refuses to start
// (node/migration.go). docs/internals/decisions/0092-minimum-feature-level.md has the reasons.
//
// # File map
//
//	effects.go  what prevents a migration, and what it changes
//	refusal.go  the error of a broker that does not start
package migration
